import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { checkDataPath } from './data-path.ts'

test('a path with a tilde is accepted only if its directory holds a member', () => {
  const original = process.cwd()
  const directory = mkdtempSync(join(tmpdir(), 'synod-data-path-'))
  process.chdir(directory)
  onTestFinished(() => {
    process.chdir(original)
    rmSync(directory, { recursive: true })
  })
  mkdirSync('~/shop', { recursive: true })
  expect(() => checkDataPath('~/shop')).toThrow('expanded only by a shell')

  writeFileSync('~/shop/identity', '')

  expect(() => checkDataPath('~/shop')).not.toThrow()
})

test.each(['~shop', './~/shop', 'data/:memory:'])('the path %s is accepted', (data) => {
  expect(() => checkDataPath(data)).not.toThrow()
})
