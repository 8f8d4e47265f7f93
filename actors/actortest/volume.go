package actortest

import (
	"time"

	"chronik/wal/vfs"
)

// UseVolume gives the node's disk the limits of a volume, also after restarts. The zero Volume removes them.
//
// A file operation still takes effect at once. But its actor or job is blocked, and its later messages and timers are
// withheld, until the volume has served it. A node's start takes no time.
func (n *Node) UseVolume(v vfs.Volume) {
	n.device = nil
	if v != (vfs.Volume{}) {
		n.device = vfs.NewDevice(v, n.world.recordIO)
	}
	if n.files != nil {
		n.files.UseDevice(n.device)
	}
}

// VolumeUsage returns what the volume has served since UseVolume.
func (n *Node) VolumeUsage() vfs.VolumeUsage { return n.device.Usage() }

// mount returns the file system for a new life of the node.
func (n *Node) mount() vfs.FS {
	n.files = vfs.NewFaults(n.Disk)
	n.files.UseDevice(n.device)
	return n.files
}

// ioScript is what an actor or job has done in one turn, from its first I/O on.
type ioScript struct {
	recording bool
	steps     []vfs.Step
}

func (w *World) recordIO(step vfs.Step) {
	if w.script.recording {
		w.script.steps = append(w.script.steps, step)
	}
}

// blockedOnIO reports whether the running actor or job has I/O that must complete before its next effect.
func (w *World) blockedOnIO() bool { return len(w.script.steps) > 0 }

// afterIO postpones an effect of the running actor or job until its I/O so far is complete.
func (w *World) afterIO(effect func()) {
	w.recordIO(func(time.Duration) time.Duration {
		effect()
		return 0
	})
}

// scripted runs a turn of an actor or job, and returns the steps that are left to replay.
func (w *World) scripted(turn func()) []vfs.Step {
	outer := w.script
	defer func() { w.script = outer }()
	w.script = ioScript{recording: true}
	turn()
	return w.script.steps
}

// replay takes the steps of a turn in virtual time, from a delay on, and then calls done. A crash ends it.
func (n *Node) replay(delay time.Duration, steps []vfs.Step, done func()) {
	clock{n}.schedule(delay, func() {
		for i, step := range steps {
			wait := step(n.world.Now)
			if wait > 0 {
				n.replay(wait, steps[i+1:], done)
				return
			}
		}
		done()
	})
}
