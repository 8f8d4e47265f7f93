package process

import (
	"testing"
	"testing/fstest"
)

func TestAvailableMemory(t *testing.T) {
	const mib = 1 << 20
	for _, x := range []struct {
		cgroup, want int64
		files        map[string]string
	}{
		{0, 4096 * mib, map[string]string{"proc/self/limits": "Max address space  unlimited  unlimited  bytes\n"}},
		{1024 * mib, 1023 * mib, map[string]string{"proc/self/cgroup": "0::/a\n", "sys/fs/cgroup/a/memory.stat": "anon 1048576\nfile 9\n"}},
		{1024 * mib, 1022 * mib, map[string]string{"proc/self/cgroup": "4:memory:/host/a\n0::/\n",
			"sys/fs/cgroup/memory/memory.stat": "rss 1\ntotal_rss 2097152\n"}},
		{0, 959 * mib, map[string]string{"proc/self/limits": "Max address space  1073741824  unlimited  bytes\n", "proc/self/status": "VmSize:\t1024 kB\n"}},
		{0, 0, map[string]string{"proc/self/limits": "Max data size  1024  unlimited  bytes\n", "proc/self/status": "VmData:\t1024 kB\n"}},
	} {
		root := fstest.MapFS{}
		for name, text := range x.files {
			root[name] = &fstest.MapFile{Data: []byte(text)}
		}
		if got := availableMemory(4096*mib, x.cgroup, root); got != x.want {
			t.Errorf("%v: got %d, want %d", x.files, got, x.want)
		}
	}
}
