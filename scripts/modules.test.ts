import { join } from 'node:path'
import { expect, test } from 'vitest'
import { forbiddenChains } from './import-chains.ts'
import { layerDepthMax, layers, modules, pagesBoundary, platformModules, serverModules } from './modules.ts'
import { differingModules, filesOf, type ModuleConfig } from './tidy.ts'

// The tables in modules.ts say which folder may import which. They must match the project, and allow no cycle.

const root = join(import.meta.dirname, '..')
const files = filesOf(root)

test('compiler and linter agree on which module may import which', () => {
  const configs = files.flatMap(({ path, text }) => {
    const [, module] = /^packages\/synod\/src\/([^/]+)\/tsconfig\.json$/.exec(path) ?? []
    return module === undefined ? [] : [[module, JSON.parse(text) as ModuleConfig] as const]
  })
  expect(differingModules(modules, platformModules, Object.fromEntries(configs))).toEqual([])
})

test("the linter's table names every folder of the server", () => {
  const folders = new Set(files.flatMap(({ path }) => /^packages\/server\/src\/([^/]+)\//.exec(path)?.slice(1) ?? []))
  expect(Object.keys(serverModules).toSorted()).toEqual([...folders].toSorted())
})

test('no source file of the server escapes the import rules, except its entry point', () => {
  const paths = files.map(({ path }) => path)

  const outsideFolders = paths.filter((path) => /^packages\/server\/src\/[^/]+\.ts$/.test(path))

  expect(outsideFolders).toEqual(['packages/server/src/main.ts'])
})

test('a folder of the server may import only folders that the table lists before it', () => {
  const folders = Object.keys(serverModules)

  const upward = Object.entries(serverModules).flatMap(([folder, allowed]) => {
    const below = new Set(folders.slice(0, folders.indexOf(folder)))
    return allowed.filter((other) => !below.has(other)).map((other) => `${folder} imports ${other}`)
  })

  expect(upward).toEqual([])
})

test.each(Object.entries(layers))('no source file of %s escapes the order of its layers', (module, ordered) => {
  const folder = `packages/synod/src/${module}/`
  const paths = files.flatMap(({ path }) => (path.startsWith(folder) ? path.slice(folder.length) : []))
  const sources = paths.filter((path) => path.endsWith('.ts') && !path.endsWith('.test.ts'))

  const found = new Set(sources.map((path) => path.replace(/\/.*/, '/')))
  const tooDeep = sources.filter((path) => path.split('/').length - 1 > layerDepthMax)

  expect([...found].toSorted()).toEqual(ordered.toSorted())
  expect(tooDeep).toEqual([])
})

test.each(Object.entries(layers))('the README of %s lists its layers in the checked order', (module, ordered) => {
  const readme = files.find(({ path }) => path === `packages/synod/src/${module}/README.md`)
  const [, section = ''] = readme?.text.split('\n## Files\n') ?? []

  const listed = Array.from(section.matchAll(/^\| \[([^\]]+)\]/gm), ([, layer]) => layer)

  expect(listed).toEqual(ordered)
})

test('the storage of pages imports nothing from that of sqlite()', () => {
  expect(forbiddenChains(files, pagesBoundary)).toEqual([])
})

test.each([pagesBoundary.folder, ...pagesBoundary.forbidden])(
  'the boundary of pages names a real folder: %s',
  (folder) => {
    expect(files.some(({ path }) => path.startsWith(folder))).toBe(true)
  },
)
