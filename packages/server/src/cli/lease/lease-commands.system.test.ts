import { expect, test } from 'vitest'
import { runCommandInProcess } from '../../../test/fixtures/processes.ts'
import type { Ended } from '../../../test/fixtures/processes.ts'
import { startedNode } from '../../../test/fixtures/started-node.ts'

// Goal: the lease commands print the same as etcdctl. Method: run them in sequence against one node.
//
// `startedNode` gives a server with the real API, but with a fake replica in place of a cluster.

/** Starts a node, and returns a function that runs a command against it. */
async function startNodeWithCli(): Promise<(...words: readonly string[]) => Promise<Ended>> {
  const { url } = await startedNode()
  return async (...words) => runCommandInProcess([...words, '--endpoints', url])
}

test('a lease is granted, renewed and listed, and revoking it deletes its keys', async () => {
  const synod = await startNodeWithCli()

  const granted = await synod('lease', 'grant', '60')
  const [, id = ''] = /^lease ([0-9a-f]{16}) granted with TTL\(60s\)\n$/.exec(granted.stdout) ?? []
  expect(id).not.toBe('')

  for (const key of ['a', 'b']) expect((await synod('put', key, '1', '--lease', id)).stdout).toBe('OK\n')
  expect((await synod('lease', 'timetolive', id, '--keys')).stdout).toMatch(
    new RegExp(String.raw`^lease ${id} granted with TTL\(60s\), remaining\(\d+s\), attached keys\(\[a b\]\)\n$`),
  )

  expect((await synod('lease', 'keep-alive', '--once', id)).stdout).toBe(`lease ${id} keepalived with TTL(60)\n`)
  expect((await synod('lease', 'list')).stdout).toBe(`found 1 leases\n${id}\n`)

  expect((await synod('lease', 'revoke', id)).stdout).toBe(`lease ${id} revoked\n`)
  // Exit code 4 means that the key does not exist.
  expect((await synod('get', 'a')).code).toBe(4)
  expect(await synod('lease', 'timetolive', id)).toMatchObject({ code: 0, stdout: `lease ${id} already expired\n` })
  for (const command of ['revoke', 'keep-alive']) expect((await synod('lease', command, id)).code).toBe(1)
})

test('with --json each response is an object', async () => {
  const synod = await startNodeWithCli()
  const jsonOf = async (...words: readonly string[]): Promise<{ id?: string }> =>
    JSON.parse((await synod(...words, '--json')).stdout) as { id?: string }

  const { id = '' } = await jsonOf('lease', 'grant', '60')
  await synod('put', 'a', '1', '--lease', id)

  expect(await jsonOf('lease', 'list')).toEqual({ leases: [id] })
  expect(await jsonOf('lease', 'timetolive', id, '--keys')).toMatchObject({ id, grantedTtl: 60, keys: [{ key: 'a' }] })
  expect(await jsonOf('lease', 'keep-alive', '--once', id)).toEqual({ id, ttl: 60 })
  expect(await jsonOf('lease', 'revoke', id)).toEqual({ id })
})

test('an invalid ID is rejected', async () => {
  expect(await runCommandInProcess(['lease', 'revoke', 'xyz'])).toMatchObject({
    code: 2,
    stderr: expect.stringContaining('<id>: xyz: expected a lease id'),
  })
})
