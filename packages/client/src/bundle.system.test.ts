import { execFile } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { build } from 'vite'
import { expect, onTestFinished, test } from 'vitest'
import { startedNode } from '../../server/test/fixtures/started-node.ts'

// Goal: locks work in an application that is bundled into one file. Method: real minified bundles, run in a folder
// without node_modules.

/** Holds a lock for longer than its TTL, and then blocks its event loop until the lock is lost. */
const application = `
import { setTimeout as sleep } from 'node:timers/promises'
import { connect } from ${JSON.stringify(join(import.meta.dirname, 'api/index.ts'))}
async function main() {
  const client = connect(process.argv[2])
  const lock = await client.lock(process.argv[3], { ttl: 4 })
  await sleep(5000)
  console.log(lock.signal.aborted || (await client.get(lock.key)) === undefined ? 'lost' : 'kept')
  while (!lock.signal.aborted) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 50)
  console.log(lock.signal.reason.name)
}
main()`

/** Bundles the application in a temporary folder, and returns the path of the result. */
async function bundled(format: 'es' | 'cjs'): Promise<string> {
  const root = mkdtempSync(join(tmpdir(), 'synod-bundle-'))
  onTestFinished(() => rmSync(root, { recursive: true }))
  writeFileSync(join(root, 'main.js'), application)

  const resolve = { conditions: ['@synod/source', 'node', 'import'] }
  const entryFileNames = format === 'es' ? 'app.mjs' : 'app.cjs'
  await build({
    configFile: false,
    logLevel: 'warn',
    root,
    // Imitate esbuild, which leaves `import.meta` empty in a CommonJS bundle.
    define: format === 'cjs' ? { 'import.meta.filename': 'undefined' } : {},
    ssr: { noExternal: true, resolve },
    build: { ssr: 'main.js', minify: true, target: 'node20', rolldownOptions: { output: { format, entryFileNames } } },
  })
  return join(root, 'dist', entryFileNames)
}

test('a bundled application keeps its lock, and is notified if it blocks its event loop for too long', async () => {
  const { url } = await startedNode()
  const programs = [await bundled('es'), await bundled('cjs')]

  const outputs = programs.map(async (program, i) => {
    const run = promisify(execFile)(process.execPath, [program, url, `lock${i}`])
    onTestFinished(() => void run.child.kill())
    const { stdout } = await run
    return stdout
  })

  expect(await Promise.all(outputs)).toEqual(['kept\nLeaseLost\n', 'kept\nLeaseLost\n'])
})
