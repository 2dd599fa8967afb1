import { writeFileSync } from 'node:fs'
import { createServer } from 'node:net'
import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { clusterOf, column, open, patiently } from '../../../test/fixtures/libsql/members.ts'
import { encodeInquiryAnswer } from '../../runtime/transport/introduction.ts'
import { silent } from '../options.ts'
import { askPeer } from './inquiries.ts'
import { encodeAnswer, type MemberPeer, type Question } from './messages.ts'

// Goal: under `join: 'auto'`, a malformed question, answer or directory gets a clear response. Method: a real member,
// and a stand-in for its peer.

const controlCharacters = '\u0001'.repeat(1500)

test.each([
  { field: 'url', obstacle: 'its address is not valid' },
  { field: 'token', obstacle: 'but the limit is 4096' },
])('the leader refuses a question with a malformed $field, and keeps serving', async ({ field, obstacle }) => {
  const { a } = await clusterOf('a')
  const client = open(a)
  await client.execute('CREATE TABLE t (v)')
  const ask = async (question: Question): Promise<MemberPeer> =>
    (await askPeer(`http://${a.members?.['a']}`, question, { tls: undefined, signal: undefined })) as MemberPeer
  const question = { name: 'b', url: 'http://127.0.0.1:1', token: 'token', cluster: undefined }
  const { cluster } = (await ask(question)).introduction

  const malformed = { ...question, cluster, [field]: controlCharacters }

  await expect.poll(async () => (await ask(malformed)).obstacle, patiently).toContain(obstacle)
  expect(await column(client, 'SELECT count(*) FROM t')).toEqual([0])
})

test("a peer's control characters are escaped in the error of a call", async () => {
  const { a } = await clusterOf('a', 'b')
  const answer = encodeAnswer({
    type: 'empty',
    hasConsent: true,
    name: 'b',
    disks: new Map(),
    list: '\u001B[2J',
    isRestored: false,
    mark: '',
  })
  const peer = createServer((socket) => {
    // The asker closes its socket abruptly.
    socket.on('error', () => socket.destroy())
    socket.once('data', () => socket.end(encodeInquiryAnswer(answer)))
  })
  peer.listen(Number(a.members?.['b']?.split(':')[1]), '127.0.0.1')
  onTestFinished(() => void peer.close())

  const client = open({ ...a, timeout: 100 })

  await expect.poll(async () => client.execute('SELECT 1').catch(String), patiently).toContain('b has \\u001b[2J')
})

test.each([
  { join: 'auto', count: 1 },
  { join: false, count: 0 },
] as const)('with `join: $join`, a damaged directory gets $count hints to move it away', async (row) => {
  const { a } = await clusterOf('a', 'b')
  writeFileSync(join(a.data, 'identity'), 'damaged')
  const warn = vi.fn<(message: string) => void>()

  const client = open({ ...a, join: row.join, log: { ...silent, warn } })

  await expect(client.member).rejects.toThrow('the file identity is damaged')
  const hints = warn.mock.calls.filter(([message]) => message.includes('you need not remove and add a member'))
  expect(hints).toHaveLength(row.count)
})
