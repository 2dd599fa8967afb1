import { execFileSync } from 'node:child_process'
import { chmodSync, readdirSync, readFileSync, utimesSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { main, temporaryFolder } from '../../../test/fixtures/processes.ts'
import { cacheFileFor } from './cache-file.ts'
import { CachedBundle } from './cached-bundle.ts'

// Goal: cached code is used only if it is current, intact and private, and a bad cache never prevents a start. Method:
// load a tiny bundle repeatedly, and check what `save` logs about the cache.

/**
 * Installs a bundle of two files, with its cache file in the subfolder `cache`. `start` runs the bundle, and returns
 * its result together with the message and the fields that it logged.
 */
function installation(cache = 'cache'): { folder: string; file: string; start: () => Promise<object> } {
  const scratch = temporaryFolder()
  onTestFinished(() => scratch[Symbol.dispose]())
  const folder = scratch.path
  const file = join(folder, cache, 'code-1')
  writeFileSync(join(folder, 'main.cjs'), 'module.exports = require("./part.cjs").value()')
  writeFileSync(join(folder, 'part.cjs'), 'exports.value = () => 1')
  const start = async (): Promise<object> => {
    const bundle = new CachedBundle(folder, file)
    const outcome = { result: bundle.load('./main.cjs') }
    await bundle.save({ debug: (message, fields) => void Object.assign(outcome, { message }, fields) })
    return outcome
  }
  return { folder, file, start }
}

// The three outcomes of a start. In each, the bundle must have run and returned its value.
const saved = { result: 1, message: 'saved the code cache' }
const cached = { result: 1, message: 'started from the code cache' }
const unsaved = { result: 1, message: 'cannot update the code cache' }

test('cached code is used until its source changes, even to one of the same length', async () => {
  const { folder, start } = installation()
  expect(await start()).toMatchObject(saved)
  expect(await start()).toMatchObject(cached)

  writeFileSync(join(folder, 'part.cjs'), 'exports.value = () => 2')
  expect(await start()).toMatchObject({ ...saved, result: 2 })
})

test('a damaged cache is replaced', async () => {
  const { file, start } = installation()
  await start()
  const bytes = readFileSync(file)
  const truncated = bytes.subarray(0, 100)
  // Eight bytes in the middle of the cached code.
  const overwritten = Buffer.from(bytes).fill(0xff, 100, 108)

  for (const damaged of ['', truncated, overwritten]) {
    writeFileSync(file, damaged)
    expect(await start()).toMatchObject({ ...saved, reason: expect.stringContaining('is damaged') })
  }
  expect(await start()).toMatchObject(cached)
})

test('a FIFO in place of the cache is replaced', async () => {
  const { file, start } = installation('.')
  execFileSync('mkfifo', ['-m', '600', file])

  expect(await start()).toMatchObject(saved)
  expect(await start()).toMatchObject(cached)
})

// Most tests start members with Node's own loader, which supports both features, so they would not notice such a use.
test("a member's files use neither import() nor require.resolve, which cached code lacks", () => {
  // `main` is the entry point of the real bundle of `synod`.
  const folder = dirname(main)
  const dynamicImport = /[ (\t]import\([^)]/
  const requireResolve = /\brequire\.resolve\(/
  const bundleFiles = readdirSync(folder).filter((name) => name.endsWith('.cjs'))

  const filesThatUseThem = bundleFiles.filter((name) => {
    const source = readFileSync(join(folder, name), 'latin1')
    return dynamicImport.test(source) || requireResolve.test(source)
  })

  // These two belong to commands that do not use the cache.
  expect(filesThatUseThem).toEqual([expect.stringMatching(/^cluster-dev-/), expect.stringMatching(/^protocol-file-/)])
})

test('a cache that other users could have written is not run', async () => {
  const { file, start } = installation()
  await start()

  chmodSync(file, 0o666)
  expect(await start()).toMatchObject({ ...saved, reason: expect.stringContaining('other users') })

  // In a directory that others can write, the cache is not replaced either.
  chmodSync(dirname(file), 0o777)
  expect(await start()).toMatchObject(unsaved)
})

test('the bundle runs if the cache cannot be written', async () => {
  // The cache's directory would be inside a file.
  expect(await installation('main.cjs/cache').start()).toMatchObject(unsaved)
})

test('saving removes old cache files, and no others', async () => {
  const { folder, start } = installation('.')
  for (const name of ['code-2', 'code-3']) writeFileSync(join(folder, name), '')
  // Date one cache file and one other file back to 1970.
  for (const name of ['code-2', 'part.cjs']) utimesSync(join(folder, name), 0, 0)

  await start()

  // Only code-2 is gone. code-1 is the file that was just saved.
  expect(readdirSync(folder)).toEqual(['code-1', 'code-3', 'main.cjs', 'part.cjs'])
})

test('the environment places or disables the cache', () => {
  expect(cacheFileFor('/a', { HOME: '/user' })).toMatch('/user/.cache/synod/code-')
  expect(cacheFileFor('/a', { HOME: '/user', XDG_CACHE_HOME: '/var/cache' })).toMatch('/var/cache/synod/code-')
  expect(cacheFileFor('/a', { HOME: '/user', NODE_DISABLE_COMPILE_CACHE: '1' })).toBeUndefined()
  expect(cacheFileFor('/a', { XDG_CACHE_HOME: 'relative' })).toBeUndefined()
})
