import { expect, test } from 'vitest'
import { simpleMembership, type Membership } from '../../core/index.ts'
import { writeContact } from '../../member/index.ts'
import { maySwitch, versionsFeature } from './versions.ts'

// Checks when the cluster may switch from version 0 to version 1 of the user's state machine, given what each member
// has published. A majority of the voters must support version 1, and no member may prevent the switch:
//
// - A voter with old code prevents it. A learner with old code does not, and stops at the switch.
// - Any member that runs a Synod release without versions prevents it, because it could not read the switch.
// - A member that has published nothing has never started, and neither supports nor prevents it.
//
// Every member that has started also publishes the ID of its `disk`.

const supporting = (...versions: number[]): string =>
  writeContact({ disk: '5f', features: [versionsFeature(versions)] })
const old = supporting(0)
const upgraded = supporting(0, 1)
/** A member that runs a Synod release without versions. */
const withoutVersions = writeContact({ disk: '5f', features: ['notes'] })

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

test.each<{ situation: string; membership: Membership; isAllowed: boolean }>([
  { situation: 'all voters support it', membership: cluster(), isAllowed: true },
  { situation: 'a voter has old code', membership: cluster({ c: old }), isAllowed: false },
  {
    situation: 'a voter supports only later versions',
    membership: cluster({ c: supporting(10, 11) }),
    isAllowed: false,
  },
  {
    situation: 'an outgoing voter has old code',
    membership: { ...cluster({ c: old }), voters: ['a', 'b'], outgoing: ['a', 'b', 'c'] },
    isAllowed: false,
  },
  {
    situation: 'a voter runs a release without versions',
    membership: cluster({ c: withoutVersions }),
    isAllowed: false,
  },
  { situation: 'a learner has old code', membership: cluster({ learner: old }), isAllowed: true },
  {
    situation: 'a learner runs a release without versions',
    membership: cluster({ learner: withoutVersions }),
    isAllowed: false,
  },
  { situation: 'a voter has published nothing', membership: cluster({ c: '' }), isAllowed: true },
  { situation: 'most voters have published nothing', membership: cluster({ b: '', c: '' }), isAllowed: false },
])('whether the cluster may switch to a version if $situation', ({ membership, isAllowed }) => {
  expect(maySwitch(membership, 1)).toBe(isAllowed)
})
