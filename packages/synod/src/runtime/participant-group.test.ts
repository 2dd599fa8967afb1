import { expect, test } from 'vitest'
import { groupOf, joinerUrlProblem } from './participant-group.ts'

// A joiner is a node that connects to a running blockchain without being one of its founding members. Like the members,
// it may use plaintext only on a loopback address, unless `insecure` is set. 192.0.2.1 stands for any other address.
// `joinerUrlProblem` returns why a member refuses a joiner's URL, or undefined if it accepts it.

const member = { node: 'a', members: { a: '127.0.0.1:7001' } }
const tls = { cert: '', key: '', ca: '' }

test('a joiner beyond loopback needs tls or insecure', () => {
  const joiner = { ...member, node: 'e', join: { address: '192.0.2.1:7005' } }

  expect(() => groupOf(joiner)).toThrow('192.0.2.1:7005 is not a loopback address')
  expect(groupOf({ ...joiner, tls }).role).toBe('observer')
})

test("a member applies its own rules to a joiner's address", () => {
  expect(joinerUrlProblem('http://127.0.0.1:7005', member)).toBe(undefined)
  expect(joinerUrlProblem('http://192.0.2.1:7005', member)).toContain('not a loopback address')
  expect(joinerUrlProblem('http://192.0.2.1:7005', { ...member, insecure: true })).toBe(undefined)
  expect(joinerUrlProblem('https://192.0.2.1:7005', { ...member, tls })).toBe(undefined)
  expect(joinerUrlProblem('http://127.0.0.1:7005', { ...member, tls })).toContain('all participants use `tls`')
})

test('`insecure` and `signs` may be text, which means what it says', () => {
  const joiner = (signs: string) => ({
    ...member,
    node: 'e',
    join: { address: '127.0.0.1:7005', signs: signs as never },
  })

  expect(joinerUrlProblem('http://192.0.2.1:7005', { ...member, insecure: 'false' as never })).toContain('loopback')
  expect(groupOf(joiner('true')).role).toBe('signer')
  expect(groupOf(joiner('false')).role).toBe('observer')
})
