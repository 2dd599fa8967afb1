import { describe, expect, test } from 'vitest'
import { ExplorationUnreadable, isExploration, readExploration, writeExploration } from './exploration.ts'

// Goal: a replay file of the model checker survives a round trip exactly, and invalid files are rejected. The file
// stores each event's text as a template and the numbers in it. Method: events that contain all kinds of numbers, and
// damaged copies of a valid file.

const events = [
  'a receives {"round":1} from b',
  'a receives {"round":12} from b',
  'a crashes',
  '7',
  '007 and 0.50, 1234567890123456 and 123456789012345',
  'a1 says "", 0',
  '',
]

const exploration = {
  model: 'raft',
  bounds: { servers: 3 },
  property: 'log matching',
  text: 'broken',
  start: 1,
  path: events.map((event, i) => ({ event, alternative: i % 3 })),
}

test('a replay file survives a round trip', () => {
  expect(readExploration(writeExploration(exploration))).toEqual(exploration)
})

test('a file with an input list has a version that older releases refuse', () => {
  const withInputs = { ...exploration, inputList: [{ propose: 1 }] }

  const text = writeExploration(withInputs)

  expect(text).toContain('"version":3')
  expect(readExploration(text)).toEqual(withInputs)
})

test('events that differ only in their numbers share a template', () => {
  const path = Array.from({ length: 1000 }, (_, i) => ({ event: `a receives {"round":${i}} from b`, alternative: 0 }))

  const text = writeExploration({ ...exploration, path })

  // Under 20 characters for each event, whose text has about 30.
  expect(text.length).toBeLessThan(20_000)
})

describe('an invalid file is rejected', () => {
  // The first event is written as [0,0,1]: template 0, alternative 0, and the number 1.
  const text = writeExploration(exploration)

  test.each([
    { what: 'a simulator replay file', file: '{"synod":"artefact"}', error: 'it does not begin with' },
    {
      what: 'an older version',
      file: '{"format": "synod exploration 1"}',
      error: 'it has format version 1, but this release uses version 2',
    },
    { what: 'a newer version', file: text.replace('"version":2', '"version":4'), error: 'it has format version 4' },
    { what: 'a malformed input list', file: text.replace('"model"', '"inputList":1,"model"'), error: 'not an array' },
    { what: 'a truncated file', file: text.slice(0, 100), error: 'not JSON' },
    { what: 'a missing path', file: text.replace('"path"', '"way"'), error: 'are missing' },
    { what: 'an unknown template', file: text.replace('[0,0,1]', '[99,0,1]'), error: 'event 1 does not match' },
    { what: 'too many numbers', file: text.replace('[0,0,1]', '[0,0,1,1]'), error: 'event 1 does not match' },
    { what: 'a string in place of a number', file: text.replace('[0,0,1]', '[0,0,"1"]'), error: 'are missing' },
  ])('$what', ({ file, error }) => {
    expect(() => readExploration(file)).toThrow(ExplorationUnreadable)
    expect(() => readExploration(file)).toThrow(error)
  })
})

test('the file type is recognized in every version', () => {
  expect(isExploration(writeExploration(exploration))).toBe(true)
  expect(isExploration('{"format": "synod exploration 1"}')).toBe(true)
  expect(isExploration('{"synod":"artefact"}')).toBe(false)
  expect(isExploration('')).toBe(false)
})
