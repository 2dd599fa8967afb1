import { expect, test } from 'vitest'
import { searchFrames } from '../../../../test/fixtures/libsql/frames-model.ts'

// The number of states shows that a search has not become smaller by accident.

test('two readers see their commits in every order of two writers, undos and checkpoints', () => {
  expect(searchFrames({ writers: 2, readers: 2 })).toBe(7219)
})
