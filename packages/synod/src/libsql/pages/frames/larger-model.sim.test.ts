// @module-tag slow
import { expect, test } from 'vitest'
import { searchFrames } from '../../../../test/fixtures/libsql/frames-model.ts'

// model.sim.test.ts is the quicker twin of this file. With a third writer, a place can be used for a second segment.

test('a reader sees its commit in every order of three writers, undos and checkpoints', () => {
  expect(searchFrames({ writers: 3, readers: 1 })).toBe(55_038)
})
