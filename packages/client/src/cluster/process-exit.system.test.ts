import { execFile } from 'node:child_process'
import { pathToFileURL } from 'node:url'
import { promisify } from 'node:util'
import { expect, onTestFinished, test } from 'vitest'
import { startedNode } from '../../../server/test/fixtures/started-node.ts'

// A client keeps its process alive only while it has work.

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
