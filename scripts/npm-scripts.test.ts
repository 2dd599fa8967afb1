import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'

// npm runs scripts with sh on Linux and macOS, and with cmd.exe on Windows. A script may use only what both read alike:
// programs that npm has installed, plain or double-quoted arguments, and `&&`.

const root = join(import.meta.dirname, '..')

interface Manifest {
  readonly scripts?: Readonly<Record<string, string>>
  readonly workspaces?: readonly string[]
}

interface Lockfile {
  readonly packages: Readonly<Record<string, { readonly bin?: object }>>
}

function readJson(path: string): unknown {
  return JSON.parse(readFileSync(join(root, path), 'utf8'))
}

const installed = Object.values((readJson('package-lock.json') as Lockfile).packages)
const programs = new Set(['node', 'npm', ...installed.flatMap(({ bin = {} }) => Object.keys(bin))])

function isPortableArgument(word: string): boolean {
  const isPlain = /^[\w@./:=,+-]+$/.test(word)
  const isQuotedLiteral = /^"[^"$`%\\]*"$/.test(word)

  return isPlain || isQuotedLiteral
}

/** Returns the words of a script that depend on the shell. */
function unportableWords(script: string): string[] {
  return script.split(' && ').flatMap((command) => {
    const words = command.match(/"[^"]*"|\S+/g) ?? []
    return words.filter((word, index) => (index === 0 ? !programs.has(word) : !isPortableArgument(word)))
  })
}

test('every npm script runs in both sh and cmd.exe', () => {
  const { workspaces = [] } = readJson('package.json') as Manifest
  const patterns = ['.', ...workspaces].map((folder) => `${folder}/package.json`)

  const problems = globSync(patterns, { cwd: root }).flatMap((path) => {
    const { scripts = {} } = readJson(path) as Manifest
    return Object.entries(scripts).flatMap(([name, script]) =>
      unportableWords(script).map((word) => `${path}, script ${name}: ${word}`),
    )
  })

  expect(problems).toEqual([])
})

test.each([
  ['exec node main.js', ['exec']],
  ['rm -rf dist', ['rm']],
  ['DEBUG=1 vitest run', ['DEBUG=1']],
  ['tsc -b && ./check.sh', ['./check.sh']],
  ['tsc -b >/dev/null', ['>/dev/null']],
  ['tsc -b; vitest', ['-b;']],
  ['vitest run *.test.ts', ['*.test.ts']],
  ["vitest -t 'name'", ["'name'"]],
  ['node "$PWD/main.js" %CD%', ['"$PWD/main.js"', '%CD%']],
  ['tsc -b && vitest run --project=unit -t "two words"', []],
])('in `%s`, the words %j depend on the shell', (script, words) => {
  expect(unportableWords(script)).toEqual(words)
})
