import { expect, test } from 'vitest'
import { Code, GrpcError } from 'synod/internal/grpc'
import { encodeUtf8 } from 'synod/internal/core'
import { range } from 'synod/internal/wire'
import { runCommandInProcess } from '../../../test/fixtures/processes.ts'
import { agreedRange } from './agreement.ts'
import type { Client } from '../client.ts'

// Goal: a result is accepted if f + 1 endpoints return it, whatever the others say. f is the number of Byzantine
// members that are tolerated: one of four, or two of seven. Before that, 2f + 1 endpoints must respond, to choose the
// revision to read at. Method: fake endpoints, each with a fixed response. A "pitfall" is a known mistake, listed in
// verify/pitfalls.md.

/**
 * What a member responds: its latest revision, the key's value, and its ID, which defaults to its position from 1. A
 * silent member never responds, and one that is down refuses the connection.
 */
type Member = { readonly newest: number; readonly value: string; readonly id?: bigint } | 'silent' | 'down'

function clientOf(members: readonly Member[]): Client {
  const endpoints = members.map((_, i) => ({ url: `http://m${i + 1}` }))
  const client = {
    endpoints,
    askOne: async (address: { readonly url: string }) => {
      const member = members[endpoints.indexOf(address)]
      const mayHaveBeenSent = false
      if (member === undefined || member === 'down') throw new GrpcError(Code.unavailable, 'down', mayHaveBeenSent)
      if (member === 'silent') return new Promise(() => undefined)

      const kv = {
        key: encodeUtf8('k'),
        value: encodeUtf8(member.value),
        createRevision: 2,
        modRevision: 2,
        version: 1,
        lease: 0n,
      }
      const memberId = member.id ?? BigInt(endpoints.indexOf(address) + 1)
      return { header: { revision: member.newest, memberId }, kvs: [kv], count: 1, more: false }
    },
  }
  return client as unknown as Client
}

const honest = { newest: 7, value: 'v' }

test.each<{ when: string; members: readonly Member[]; agreeing: number }>([
  { when: 'all are honest', members: [honest, honest, honest, honest], agreeing: 4 },
  { when: 'one lies about the value', members: [honest, { newest: 7, value: 'lie' }, honest, honest], agreeing: 3 },
  { when: 'one invents a revision', members: [honest, { newest: 10 ** 9, value: 'lie' }, honest, honest], agreeing: 3 },
  {
    when: 'one claims the id of another',
    members: [{ newest: 1, value: 'lie', id: 2n }, honest, honest, honest],
    agreeing: 3,
  },
  { when: 'one member has two addresses', members: [{ ...honest, id: 2n }, honest, honest, honest], agreeing: 3 },
  {
    when: 'one lies about the revision alone',
    members: [{ newest: 1, value: 'v' }, honest, honest, honest],
    agreeing: 4,
  },
  { when: 'one is down', members: [honest, 'down', honest, honest], agreeing: 3 },
  { when: 'one says nothing', members: [honest, 'silent', honest, honest], agreeing: 3 },
])('the honest result is returned if $when', async ({ members, agreeing }) => {
  const { answer, ...agreement } = await agreedRange(clientOf(members), range(encodeUtf8('k')))

  expect(agreement).toEqual({ newest: 7, agreeing, asked: 4 })
  expect(answer.header.revision).toBe(7)
  expect(answer.kvs[0]?.value).toEqual(encodeUtf8('v'))
})

test('pitfall I17: too few endpoints, responses or matching responses are reported as errors', async () => {
  const ask = async (...members: readonly Member[]): Promise<unknown> =>
    agreedRange(clientOf(members), range(encodeUtf8('k')))

  await expect(ask(honest, honest, honest)).rejects.toThrow(/names 3 of the members: name all of them, at least four/)
  await expect(ask(honest, honest, 'down', 'down')).rejects.toThrow(/2 of 4 endpoints responded, which is too few/)

  const different = ['a', 'b', 'c', 'd'].map((value) => ({ newest: 7, value }))
  await expect(ask(...different)).rejects.toThrow(/no 2 endpoints agree on the data at revision 7/)
})

test('an address that is named twice is refused', async () => {
  const endpoints = '127.0.0.1:1,127.0.0.1:2,127.0.0.1:3,http://127.0.0.1:1/'

  const { code, stderr } = await runCommandInProcess(['get', 'k', '--agree', '--endpoints', endpoints])

  expect(stderr).toContain('names 127.0.0.1:1 more than once')
  expect(code).toBe(2)
})

test('one member behind four addresses counts once', async () => {
  const same = { ...honest, id: 1n }

  await expect(agreedRange(clientOf([same, same, same, same]), range(encodeUtf8('k')))).rejects.toThrow(
    /1 of 4 endpoints responded[^]*m2: it claims to be the same member as http:..m1/,
  )
})

test('two Byzantine members of seven cannot force an old revision while three endpoints are down', async () => {
  const byzantine = { ...honest, newest: 2 }
  const client = clientOf([byzantine, byzantine, honest, honest, 'down', 'down', 'down'])

  await expect(agreedRange(client, range(encodeUtf8('k')))).rejects.toThrow(/4 of 7 .* too few \(5 are needed\)/)
})
