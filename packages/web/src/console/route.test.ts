import fc from 'fast-check'
import { expect, test } from 'vitest'
import { base64Of } from './bytes.ts'
import { hrefOf, parentOf, routeOf } from './route.ts'

// The console keeps what it shows (a route) in the URL's fragment. `hrefOf` writes it, and `routeOf` reads it. A route
// holds keys and prefixes in base64, because they can be any bytes.

test('any key, prefix and search survive the address bar', () => {
  const bytes = (minLength: number): fc.Arbitrary<string> => fc.uint8Array({ minLength }).map(base64Of)
  const text = fc.array(fc.constantFrom('a', ' ', '%41', '&', '=', '#', '+', 'é', '🎉')).map((all) => all.join(''))

  fc.assert(
    // A prefix may be empty, but a key may not.
    fc.property(bytes(0), bytes(1), text, fc.boolean(), (prefix, key, search, isNew) => {
      const route = { view: 'keys', prefix, key, search, isNew } as const

      const { hash } = new URL(hrefOf(route), 'http://127.0.0.1/')

      expect(routeOf(hash)).toEqual(route)
    }),
  )
})

test('a URL keeps slashes readable, and omits a prefix that follows from the key', () => {
  expect(hrefOf({ view: 'keys', prefix: btoa('/a/'), key: btoa('/a/b c') })).toBe('#/keys?key=/a/b%20c')
})

test('a percent sign that is not an escape is part of the key', () => {
  expect(routeOf('#/keys?key=/a/100%')).toMatchObject({ prefix: btoa('/a/'), key: btoa('/a/100%') })
})

test.each(['', '#/nothing', '#%'])('the unknown fragment %j leads to the cluster view', (hash) => {
  expect(routeOf(hash).view).toBe('cluster')
})

test.each([
  ['/a/b/', '/a/'],
  ['/a/b', '/a/'],
  ['/', ''],
  ['\xff/a/', '\xff/'],
])('the parent folder of %j is %j', (prefix, parent) => {
  expect(atob(parentOf(btoa(prefix)))).toBe(parent)
})
