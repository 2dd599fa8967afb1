import { readdirSync } from 'node:fs'
import { expect, test } from 'vitest'
import { ownModels, ownSubjects } from './registry.ts'

// The registry lists the built-in protocols that the commands offer by name. A _subject_ is a system under test for
// `synod simulate`, and a _model_ is one for `synod explore`.

const subjectNames = ownSubjects.map(({ subject }) => subject.name)

test('the registry has a subject with the name of each folder in protocols/', () => {
  const folders = readdirSync(new URL('../protocols/', import.meta.url), { withFileTypes: true })
    .filter((entry) => entry.isDirectory())
    .map(({ name }) => name)

  // lock-step is not a protocol of its own: it runs the synchronous ones.
  expect(folders.filter((name) => !subjectNames.includes(name))).toEqual(['lock-step'])
})

test('the names of subjects and of models are unique', () => {
  const modelNames = ownModels.map(({ name }) => name)

  expect(subjectNames).toEqual([...new Set(subjectNames)])
  expect(modelNames).toEqual([...new Set(modelNames)])
})
