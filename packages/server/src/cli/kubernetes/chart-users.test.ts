import { Users } from 'synod/internal/store'
import { expect, test } from 'vitest'
import { imposeUsers, parseUsers } from './chart-users.ts'

// The Helm chart describes users as {"USER": {"KEY PREFIX": "ACCESS"}}. A restore imposes them on a snapshot's users,
// and gives each the role chart-USER. The second argument of `parseUsers` only names the text in errors.

test("users and prefixes may be named like an object's properties", () => {
  const users = parseUsers('{"prototype": {"constructor": "read", "__proto__": "write"}}', 'test')

  expect(users.get('prototype')?.map(({ key }) => String(key))).toEqual(['constructor', '__proto__'])
})

test("a snapshot gets authentication and the chart's current permissions, and keeps other roles", () => {
  const stored = new Users()
  stored.change({ type: 'roleAdd', name: 'own' })

  imposeUsers(stored, parseUsers('{"app": {"a/": "read"}, "former": {"": "readwrite"}}', 'test'))
  expect(stored.enabled).toBe(true)

  // The chart changes app's permissions, and drops the user "former", who remains without a role.
  imposeUsers(stored, parseUsers('{"app": {"b/": "read"}}', 'test'))
  expect([...stored.roles.keys()]).toEqual(['own', 'root', 'chart-app'])
  // The roles of root, app and former.
  expect([...stored.users.values()].map(({ roles }) => roles)).toEqual([['root'], ['chart-app'], []])
  expect(stored.roles.get('chart-app')?.permissions.map(({ key }) => String(key))).toEqual(['b/'])
})
