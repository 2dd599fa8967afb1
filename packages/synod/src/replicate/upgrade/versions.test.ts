import { expect, test } from 'vitest'
import { simpleMembership, type Membership } from '../../core/index.ts'
import { writeContact } from '../../member/index.ts'
import { maySwitch, versionsFeature } from './versions.ts'

// Checks when the cluster may switch to version 1 of the machine, given what each member has published.

const supporting = (...versions: number[]): string =>
  writeContact({ disk: '5f', features: [versionsFeature(versions)] })
const old = supporting(0)
const upgraded = supporting(0, 1)
/** A Synod release that knows no versions. */
const lastRelease = writeContact({ disk: '5f', features: ['notes'] })

/**
 * Returns the voters a, b and c, with the given metadata or else upgraded. With `learner`, there is also a learner d.
 */
function cluster({
  b = upgraded,
  c = upgraded,
  learner,
}: { b?: string; c?: string; learner?: string } = {}): Membership {
  const contacts = { a: upgraded, b, c, ...(learner !== undefined && { d: learner }) }
  return { ...simpleMembership(['a', 'b', 'c']), contacts, learners: learner === undefined ? [] : ['d'] }
}

test.each<[string, Membership, boolean]>([
  ['all voters support it', cluster(), true],
  ['a voter has old code', cluster({ c: old }), false],
  ['a voter supports only later versions', cluster({ c: supporting(10, 11) }), false],
  ['an outgoing voter has old code', { ...cluster({ c: old }), voters: ['a', 'b'], outgoing: ['a', 'b', 'c'] }, false],
  ['a voter runs the last release', cluster({ c: lastRelease }), false],
  ['a learner has old code', cluster({ learner: old }), true],
  ['a learner runs the last release', cluster({ learner: lastRelease }), false],
  ['a voter has published nothing', cluster({ c: '' }), true],
  ['most voters have published nothing', cluster({ b: '', c: '' }), false],
])('whether the cluster may switch to a version if %s', (_, membership, expected) => {
  expect(maySwitch(membership, 1)).toBe(expected)
})
