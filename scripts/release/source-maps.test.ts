import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { missingSources, removeStaleOutput } from './source-maps.ts'

// `npm run install:check -- maps` applies `missingSources` to the release's tarballs.

let workspace: string
let server: string

function write(path: string, text = ''): void {
  mkdirSync(dirname(path), { recursive: true })
  writeFileSync(path, text)
}

/** Writes what the compiler makes of src/NAME.ts. */
function writeOutput(name: string): void {
  write(join(server, `dist/${name}.js`))
  write(join(server, `dist/${name}.d.ts`))
  write(join(server, `dist/${name}.d.ts.map`), JSON.stringify({ sources: [`../src/${name}.ts`] }))
}

beforeEach(() => {
  workspace = mkdtempSync(join(tmpdir(), 'synod-maps-'))
  server = join(workspace, 'server')

  write(join(server, 'src/kept.ts'))
  writeOutput('kept')
})

afterEach(() => rmSync(workspace, { recursive: true }))

test('a source that does not exist is missing', () => {
  writeOutput('moved')

  expect(missingSources(server)).toEqual([{ map: join('dist/moved.d.ts.map'), source: join('src/moved.ts') }])
})

test("a bundle's source in another package is missing, although it exists", () => {
  write(join(workspace, 'library/src/raft.ts'))
  const sources = ['../../src/kept.ts', '../../../library/src/raft.ts']
  write(join(server, 'dist/command/main.cjs.map'), JSON.stringify({ sources }))

  const missing = missingSources(server).map(({ source }) => source)

  expect(missing).toEqual([join('../library/src/raft.ts')])
})

test('only the output of a source that is gone is removed', () => {
  writeOutput('moved')

  removeStaleOutput(server)

  expect(readdirSync(join(server, 'dist')).toSorted()).toEqual(['kept.d.ts', 'kept.d.ts.map', 'kept.js'])
})
