import fc from 'fast-check'
import { expect, test } from 'vitest'
import { base64Of } from './bytes.ts'
import { hrefOf, parentOf, routeOf } from './route.ts'

test('any key, prefix and search survive the address bar', () => {
  const bytes = (minLength: number): fc.Arbitrary<string> => fc.uint8Array({ minLength }).map(base64Of)
  const text = fc.array(fc.constantFrom('a', ' ', '%41', '&', '=', '#', '+', 'é', '🎉')).map((all) => all.join(''))
  fc.assert(
    fc.property(bytes(0), bytes(1), text, fc.boolean(), (prefix, key, search, isNew) => {
      const route = { view: 'keys', prefix, key, search, isNew } as const
      expect(routeOf(new URL(hrefOf(route), 'http://127.0.0.1/').hash)).toEqual(route)
    }),
  )
})

test('URLs are readable, and malformed ones are tolerated', () => {
  expect(hrefOf({ view: 'keys', prefix: btoa('/a/'), key: btoa('/a/b c') })).toBe('#/keys?key=/a/b%20c')
  expect(routeOf('#/keys?key=/a/100%')).toMatchObject({ prefix: btoa('/a/'), key: btoa('/a/100%') })
  expect(['', '#/nothing', '#%'].map((hash) => routeOf(hash).view)).toEqual(['cluster', 'cluster', 'cluster'])
  expect(['/a/b/', '/a/b', '/', '\xff/a/'].map((one) => atob(parentOf(btoa(one))))).toEqual(['/a/', '/a/', '', '\xff/'])
})
