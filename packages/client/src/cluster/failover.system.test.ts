import { execFile } from 'node:child_process'
import { pathToFileURL } from 'node:url'
import { promisify } from 'node:util'
import { expect, onTestFinished, test, vi } from 'vitest'
import { startedNode } from '../../../server/test/fixtures/started-node.ts'
import { noSpace } from '../../../synod/src/member/disk/disk-space.ts'
import { connect } from '../api/index.ts'
import type { Client } from '../api/index.ts'

// Goal: a client leaves a member whose disk is full, and keeps its process alive only while it has work. Method:
// independent members, whose revisions show which of them got a write.

function client(endpoints: readonly string[]): Client {
  const connected = connect(endpoints)
  onTestFinished(() => connected.close())
  return connected
}

test('a write leaves a member whose disk is full, and reports the disk if no member is left', async () => {
  const first = await startedNode()
  const second = await startedNode()
  vi.spyOn(first.replica, 'submit').mockImplementation((_, context) => context.failed(noSpace()))

  await client([first.url, second.url]).put('a', '1')
  // A new store is at revision 1, so the second member has applied the write.
  expect(second.etcd.member.store.revision).toBe(2)

  // A lease is a write too, and must also succeed.
  const ttlSeconds = 60
  await client([first.url, second.url]).lease(ttlSeconds)

  const resourceExhausted = 8
  const refusal = { name: 'Rejected', code: resourceExhausted, message: expect.stringContaining('the disk is full') }
  await expect(client([first.url]).put('a', '1')).rejects.toMatchObject(refusal)
})

/** Runs a program that never closes its client, and returns its output once it has exited. */
async function outputOf(url: string, body: string): Promise<string> {
  const module = pathToFileURL(`${import.meta.dirname}/../api/index.ts`).href
  const program = `import { connect } from '${module}'; const client = connect('${url}'); ${body}`
  const run = promisify(execFile)(process.execPath, ['-C', '@synod/source', '--input-type=module', '-e', program])
  onTestFinished(() => void run.child.kill())
  return (await run).stdout
}

test('an idle client lets its process exit, but a watch or a held lock does not', async () => {
  const { url } = await startedNode()
  // This timer does not keep the process alive, so it fires only if the client does.
  const defineLater = 'const later = (run) => setTimeout(run, 300).unref();'
  const holdLock = `
    const lock = await client.lock('L')
    later(async () => { await lock.release(); console.log('released') })`
  const awaitChange = `
    later(() => client.put('w', ''))
    for await (const _ of client.watch('w', { from: 1 })) break
    console.log('seen')`

  expect(await outputOf(url, defineLater + holdLock)).toBe('released\n')
  expect(await outputOf(url, defineLater + awaitChange)).toBe('seen\n')
})
