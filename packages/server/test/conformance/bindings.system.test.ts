import { expect, test } from 'vitest'
import { Bindings } from './transcript.ts'

// Goal: `Bindings` lists the differences between an expected response with placeholders and an actual one. `$any`
// matches anything. Any other placeholder, such as `$id1`, is bound to the first value that it meets.

/** Where a text came from. It only appears in the description of a difference. */
const source = 'stdout'

test('a placeholder keeps the first value that it meets, in decimal and in hexadecimal', () => {
  const bindings = new Bindings()

  expect(bindings.textDifferences('lease $id1(hex) granted\n', 'lease ff granted\n', source)).toEqual([])

  expect(bindings.textDifferences('"ID":"$id1", again $id1(hex)', '"ID":255, again ff', source)).toEqual([])
  expect(bindings.textDifferences('$id1(hex)', 'fe', source)).toHaveLength(1)
})

test('a placeholder that is bound in advance matches only that value', () => {
  const bindings = new Bindings({ $clientURL1: 'http://127.0.0.1:2379' })

  expect(bindings.textDifferences('$clientURL1 took $any', 'http://127.0.0.1:2379 took 3ms', source)).toEqual([])
  expect(bindings.textDifferences('$clientURL1 (or so)', 'http://127.0.0.1:2380 (or so)', source)).toHaveLength(1)
})

test('a placeholder that is bound inside a string also holds for a whole field', () => {
  const bindings = new Bindings()

  expect(bindings.differences(['memberID:$member1 alarm:NOSPACE '], ['memberID:77 alarm:NOSPACE '])).toEqual([])

  expect(bindings.differences({ ID: '$member1' }, { ID: '78' })).toHaveLength(1)
})

test('without elections, the term stays the same', () => {
  const bindings = new Bindings()

  expect(bindings.differences('$term', '5')).toEqual([])
  expect(bindings.differences('$term', '6')).toHaveLength(1)
  expect(bindings.differences('$term', '5')).toEqual([])
})

test('if elections are possible, the term may grow but not fall', () => {
  const allowsElections = true
  const bindings = new Bindings({}, allowsElections)

  expect(bindings.differences('$term', '5')).toEqual([])
  expect(bindings.differences('$term', '6')).toEqual([])
  expect(bindings.differences('$term', '5')).toHaveLength(1)
})
