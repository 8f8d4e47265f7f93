package memstore

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"chronik/actors/objectstore"
)

// Memory is a Store for tests and simulations. The zero value is empty and ready.
type Memory struct {
	// Now, if set, dates the objects.
	Now func() time.Time
	// PageSize, if set, replaces objectstore.PageSize.
	PageSize int

	mu      sync.Mutex
	objects []memoryObject // by key
}

type memoryObject struct {
	objectstore.Object
	data    []byte // immutable
	offline bool
}

func (m *Memory) search(key string) (int, bool) {
	return slices.BinarySearchFunc(m.objects, key, func(o memoryObject, key string) int {
		return strings.Compare(o.Key, key)
	})
}

func (m *Memory) find(ctx context.Context, key string) (memoryObject, error) {
	if err := cmp.Or(objectstore.CheckKey(key), objectstore.Interrupted(ctx)); err != nil {
		return memoryObject{}, err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if i, ok := m.search(key); ok {
		return m.objects[i], nil
	}
	return memoryObject{}, fmt.Errorf("%w: %s", objectstore.ErrNotFound, key)
}

func (m *Memory) findOnline(ctx context.Context, key string) (memoryObject, error) {
	o, err := m.find(ctx, key)
	if o.offline {
		err = fmt.Errorf("get %s: %w", key, objectstore.ErrArchived)
	}
	return o, err
}

// Archive gives the objects with a prefix an archive class. Unless offline is set they can be read, like those that S3
// has restored.
func (m *Memory) Archive(prefix string, offline bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for i := range m.objects {
		if o := &m.objects[i]; strings.HasPrefix(o.Key, prefix) {
			o.Archived, o.offline = true, offline
		}
	}
}

// Put implements Store.
func (m *Memory) Put(ctx context.Context, key string, size int64, body io.Reader) error {
	if err := cmp.Or(objectstore.CheckKey(key), objectstore.Interrupted(ctx)); err != nil {
		return err
	}
	data, err := io.ReadAll(objectstore.Exactly(body, size))
	if err != nil {
		return fmt.Errorf("put %s: %w", key, err)
	}
	o := memoryObject{Object: objectstore.Object{Key: key, Size: int64(len(data))}, data: data}
	if m.Now != nil {
		o.Modified = m.Now()
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if i, ok := m.search(key); ok {
		m.objects[i] = o
	} else {
		m.objects = slices.Insert(m.objects, i, o)
	}
	return nil
}

// Get implements Store.
func (m *Memory) Get(ctx context.Context, key string, limit int64) ([]byte, error) {
	o, err := m.findOnline(ctx, key)
	if err != nil {
		return nil, err
	}
	if o.Size > limit {
		return nil, objectstore.TooLarge(key, limit)
	}
	return bytes.Clone(o.data), nil
}

// ReadAt implements Store.
func (m *Memory) ReadAt(ctx context.Context, key string, p []byte, offset int64) error {
	if err := objectstore.CheckRead(key, p, offset); err != nil {
		return err
	}
	o, err := m.findOnline(ctx, key)
	if err != nil {
		return err
	}
	if end := offset + int64(len(p)); end > o.Size {
		return objectstore.TooShort(key, end)
	}
	copy(p, o.data[offset:])
	return nil
}

// Stat implements Store.
func (m *Memory) Stat(ctx context.Context, key string) (objectstore.Object, error) {
	o, err := m.find(ctx, key)
	return o.Object, err
}

// List implements Store.
func (m *Memory) List(ctx context.Context, prefix, after string) (objectstore.Page, error) {
	if err := cmp.Or(objectstore.CheckPrefix(prefix), objectstore.Interrupted(ctx)); err != nil {
		return objectstore.Page{}, err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	size := objectstore.PageSize
	if m.PageSize > 0 {
		size = m.PageSize
	}
	var page objectstore.Page
	first, _ := m.search(max(prefix, after+"\x00"))
	for _, o := range m.objects[first:] {
		if !strings.HasPrefix(o.Key, prefix) {
			break
		}
		if len(page.Objects) == size {
			page.Next = page.Objects[size-1].Key
			break
		}
		page.Objects = append(page.Objects, o.Object)
	}
	return page, nil
}

// Delete implements Store.
func (m *Memory) Delete(ctx context.Context, key string) error {
	if err := cmp.Or(objectstore.CheckKey(key), objectstore.Interrupted(ctx)); err != nil {
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if i, ok := m.search(key); ok {
		m.objects = slices.Delete(m.objects, i, i+1)
	}
	return nil
}
