package host

import "sync"

// A Cache remembers by name what was looked up and worked out. Its zero value is empty and ready
// for use.
type Cache struct {
	mu    sync.Mutex
	known map[string]*cacheEntry
}

// A cacheEntry has a lock of its own, which is held while its value is worked out.
type cacheEntry struct {
	mu    sync.Mutex
	value any
}

// Remember returns the value of a name, and calls first for it if there is none yet. first may ask the cache for other names.
// A value that several goroutines use has to do its own locking.
func Remember[T any](c *Cache, name string, first func() T) T {
	e := c.entry(name)
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.value == nil {
		value := first()
		e.value = value
		return value
	}
	return e.value.(T)
}

// Recall returns what the cache has by a name; nil for nothing.
func (c *Cache) Recall(name string) any {
	e := c.entry(name)
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.value
}

// entry returns the entry of a name, and adds an empty one if there is none.
func (c *Cache) entry(name string) *cacheEntry {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.known == nil {
		c.known = map[string]*cacheEntry{}
	}
	if c.known[name] == nil {
		c.known[name] = &cacheEntry{}
	}
	return c.known[name]
}

// Forget drops what the cache has by a name.
func (c *Cache) Forget(name string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.known, name)
}

// Clear drops everything.
func (c *Cache) Clear() {
	c.mu.Lock()
	defer c.mu.Unlock()
	clear(c.known)
}
