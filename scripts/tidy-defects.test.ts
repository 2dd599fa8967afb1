import { describe, expect, test } from 'vitest'
import {
  deadTestdata,
  differingModules,
  isCode,
  realmBoundChecks,
  registryAddresses,
  type ModuleConfig,
  type SourceFile,
} from './tidy.ts'

// Each check in tidy.ts finds a defect that is planted in a small made-up file. A check that reports nothing for the
// real project is therefore known to work.

function file(path: string, text = ''): SourceFile {
  return { path, text }
}

describe('a planted defect is found:', () => {
  test('a type check that depends on the realm', () => {
    const found = (text: string, path = 'packages/client/src/a.ts'): number => realmBoundChecks(file(path, text)).length

    for (const name of ['Error', 'TypeError', 'Uint8Array', 'Map', 'Promise'])
      expect(found(`a instanceof ${name}`)).toBe(1)
    expect(found('prototype !== Object.prototype')).toBe(1)
    expect(found('Date.prototype === prototype')).toBe(1)
    expect(found('[Object.prototype, null].includes(prototype)')).toBe(1)
    expect(found('a instanceof DiskError || a instanceof Settings')).toBe(0)
    expect(found('a instanceof Error', 'packages/client/src/a.test.ts')).toBe(0)
  })

  test('dead test data', () => {
    const data = [file('p/testdata/a.txt'), file('p/testdata/deep/b.txt'), file('p/testdata/README.md')]
    const deadA = 'p/testdata/a.txt: no test reads it'
    const deadB = 'p/testdata/deep/b.txt: no test reads it'
    const deadDespite = (path: string, text: string): string[] => deadTestdata([...data, file(path, text)])

    expect(deadTestdata(data)).toEqual([deadA, deadB])
    expect(deadDespite('p/src/x.test.ts', "open('../testdata/a.txt')")).toEqual([deadB])
    expect(deadDespite('p/src/x.test.ts', "read('../testdata/')")).toEqual([])
    // Neither a comment nor a test of another package counts as a reader.
    expect(deadDespite('p/src/x.test.ts', '// ../testdata/ is not read')).toEqual([deadA, deadB])
    expect(deadDespite('q/src/x.test.ts', "read('../testdata/')")).toEqual([deadA, deadB])
  })

  test("a tsconfig.json that disagrees with the linter's table of modules", () => {
    const allowedImports = { core: [], store: ['core'], grpc: ['core'] }
    const mayUseNode = ['grpc']
    const found = (configs: Record<string, ModuleConfig>): number =>
      differingModules(allowedImports, mayUseNode, configs).length

    const importsNothing = { references: [] }
    const importsCore = { references: [{ path: '../core' }] }
    const importsCoreAndNode = { compilerOptions: { types: ['node'] }, ...importsCore }
    const correct = { core: importsNothing, store: importsCore, grpc: importsCoreAndNode }

    expect(found(correct)).toBe(0)
    expect(found({ ...correct, store: importsNothing }), 'a missing reference').toBe(1)
    expect(found({ ...correct, core: importsCore }), 'an extra reference').toBe(1)
    expect(found({ ...correct, store: importsCoreAndNode }), 'forbidden Node.js types').toBe(1)
    expect(found({ core: importsNothing, store: importsCore }), 'a missing module').toBe(1)
    expect(found({ ...correct, cellar: importsNothing }), 'an extra module').toBe(1)
  })

  test('a lockfile that names its registry', () => {
    expect(registryAddresses('"resolved": "https://registry.example/a.tgz",')).toHaveLength(1)
    expect(registryAddresses('"resolved": "packages/server",')).toEqual([])
  })
})

test('neither test data nor Markdown counts as code', () => {
  expect(isCode(file('a.ts'))).toBe(true)
  expect(isCode(file('testdata/a.mjs'))).toBe(false)
  expect(isCode(file('a.md'))).toBe(false)
})
