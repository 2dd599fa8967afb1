import { expect, test } from 'vitest'
import { forbiddenChains } from './import-chains.ts'

const boundary = { folder: 'pages/', forbidden: ['replay/'] }

test('a direct import of a forbidden folder is found', () => {
  const files = [{ path: 'pages/a.ts', text: "import { b } from '../replay/b.ts'" }]

  expect(forbiddenChains(files, boundary)).toEqual(['pages/a.ts → replay/b.ts'])
})

test('an import through a shared file is found, even of a type', () => {
  const files = [
    { path: 'pages/a.ts', text: "import { shared } from '../shared.ts'" },
    { path: 'shared.ts', text: "import type { B } from './replay/b.ts'" },
  ]

  expect(forbiddenChains(files, boundary)).toEqual(['pages/a.ts → shared.ts → replay/b.ts'])
})

test('tests, and files that the folder does not import, may import a forbidden folder', () => {
  const files = [
    { path: 'pages/a.ts', text: '' },
    { path: 'pages/a.test.ts', text: "import { b } from '../replay/b.ts'" },
    { path: 'index.ts', text: "import './pages/a.ts'\nimport './replay/b.ts'" },
  ]

  expect(forbiddenChains(files, boundary)).toEqual([])
})
