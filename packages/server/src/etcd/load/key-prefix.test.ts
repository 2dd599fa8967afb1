import { expect, test } from 'vitest'
import { interval, keyBytes } from 'synod/internal/store'
import { prefixOfKey, prefixOfRange } from './key-prefix.ts'

// The prefix under which the load report counts a key or a range.

// The report groups keys by prefix. A path's prefix is its first two segments, or only the first if the second looks
// like an ID. The prefix of any other key ends before its first digit. A prefix has at most 64 bytes.
test.each([
  ['/registry/pods/default/web', '/registry/pods/'],
  ['/registry/apiextensions.k8s.io/x', '/registry/apiextensions.k8s.io/'],
  ['app/v1/flag', 'app/v1/'],
  ['app/flag', 'app/'],
  ['users/7/name', 'users/'],
  ['jobs/a3f9/state', 'jobs/'],
  ['/leader', '/leader'],
  ['key00017', 'key'],
  ['\n\n/\n/x', '\n\n/\n/'],
  ['x'.repeat(1000), 'x'.repeat(64)],
])('the prefix of %j is %j', (key, prefix) => {
  expect(prefixOfKey(key)).toBe(prefix)
})

// A range is reported under a prefix that all of its keys have. That may be the empty prefix.
test.each([
  { what: 'a single key', key: 'app/a/x', end: '', prefix: 'app/a/' },
  { what: 'all keys with a prefix', key: 'app/a/', end: 'app/a0', prefix: 'app/a/' },
  { what: 'a later page of a list', key: 'app/a/x\0', end: 'app0', prefix: 'app/' },
  { what: 'a range up to the end of all paths', key: '/app/a/', end: '0', prefix: '/' },
  { what: 'a prefix that is not a path', key: 'app', end: 'apq', prefix: 'app' },
  { what: 'a range across prefixes', key: 'app/a/', end: 'zoo', prefix: '' },
  { what: 'a range without an end', key: 'app/a/', end: '\0', prefix: '' },
  { what: 'a range that ends before it begins', key: '\xff/', end: '\x01', prefix: '' },
])('$what is reported under $prefix', ({ key, end, prefix }) => {
  expect(prefixOfRange(interval(keyBytes(key), keyBytes(end)))).toBe(prefix)
})
