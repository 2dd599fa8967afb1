import { expect, test } from 'vitest'
import { importCycles } from './import-cycles.ts'
import { filesOf } from './tidy.ts'

test('the project has no import cycle', () => {
  expect(importCycles(filesOf('.'))).toEqual([])
})

test.each([
  "import { a } from '../a.ts'",
  "import type { A } from '../a.ts'",
  "import '../a.ts'",
  "export * from '../a.ts'",
  "await import(\n  '../a.ts'\n)",
  "type A = typeof import('../a.ts')",
])('a cycle that %j closes is found', (text) => {
  const files = [
    { path: 'a.ts', text: "import './b.ts'" },
    { path: 'b.ts', text: "import './deep/c.ts'" },
    { path: 'deep/c.ts', text },
  ]

  expect(importCycles(files)).toEqual(['a.ts → b.ts → deep/c.ts → a.ts'])
})

test('two paths to the same file are not a cycle', () => {
  const files = [
    { path: 'a.ts', text: "import './b.ts'\nimport './c.ts'" },
    { path: 'b.ts', text: "import './c.ts'" },
    { path: 'c.ts', text: '' },
  ]

  expect(importCycles(files)).toEqual([])
})
