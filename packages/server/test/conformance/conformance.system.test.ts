import { join } from 'node:path'
import { expect, test } from 'vitest'
import { Running } from '../fixtures/processes.ts'
import type { Ended } from '../fixtures/processes.ts'

// Goal: the conformance command reports what it tested, and rejects bad arguments. Method: run it as a child process.
// The command replays transcripts, such as `kv`, of etcd's recorded requests and responses against Synod. A transcript
// has scenarios, and each line of those has passed, has failed, or needs a feature that is "not yet" implemented.

async function conformance(...args: readonly string[]): Promise<Ended> {
  const main = join(import.meta.dirname, 'conformance.ts')
  return new Running(process.execPath, ['-C', '@synod/source', main, ...args]).ended()
}

test('one scenario runs on a real member, and each of its lines is counted', async () => {
  const { code, stdout, stderr } = await conformance('kv', '--scenario', 'delete')

  expect(stderr).toBe('')
  expect(stdout).toBe('kv: 16 passed, 0 failed, 0 not yet\n')
  expect(code).toBe(0)
})

test('an unknown transcript or scenario is refused with a list of the known ones', async () => {
  expect(await conformance('kvs')).toMatchObject({ code: 2, stderr: expect.stringContaining('there are kv, txn') })
  expect(await conformance('kv', '--scenario', 'none')).toMatchObject({
    code: 2,
    stderr: expect.stringContaining('no scenario of kv is called none'),
  })
})

test('an unknown option is refused, and --help explains the outcomes', async () => {
  expect(await conformance('--nope')).toMatchObject({ code: 2, stderr: expect.stringContaining("'--nope'") })
  expect(await conformance('--help')).toMatchObject({ code: 0, stdout: expect.stringContaining('not yet') })
})
