import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { deadTestdata, filesOf, realmBoundChecks, registryAddresses } from './tidy.ts'

// Every file of the project follows the rules that the compiler, the linter and the formatter cannot enforce.
// tidy-defects.test.ts shows that these checks can fail.

const root = join(import.meta.dirname, '..')
const files = filesOf(root)

describe('the files of this project', () => {
  test('are found', () => {
    const paths = files.map(({ path }) => path)
    expect(paths).toEqual(expect.arrayContaining(['package.json', '.ci/run', 'packages/synod/src/core/index.ts']))
    expect(paths).toContain('verify/coverage/main.ts')
    expect(paths.filter((path) => /node_modules|\/dist\//.test(path))).toEqual([])
  })

  // For example, `instanceof Error` is false for an error from another realm, such as a `vm` context.
  test('check types in a way that works for values of every realm', () => {
    expect(files.flatMap(realmBoundChecks)).toEqual([])
  })

  test('keep no unused test data', () => {
    expect(deadTestdata(files)).toEqual([])
  })
})

test.each(['package-lock.json', 'verify/libraries/package-lock.json', 'verify/url/package-lock.json'])(
  '%s names no registry',
  (lockfile) => {
    expect(registryAddresses(readFileSync(join(root, lockfile), 'utf8'))).toEqual([])
  },
)
