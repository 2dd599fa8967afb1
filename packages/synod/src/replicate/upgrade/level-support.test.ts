import { expect, test } from 'vitest'
import { simpleMembership } from '../../core/index.ts'
import { reservedVersion } from '../../machine/index.ts'
import { writeContact } from '../../member/index.ts'
import { commonLevelOf, consentFeaturesUpTo } from './level-support.ts'
import { versionsFeature } from './versions.ts'

// The "cluster level" says which of Synod's formats are in force. A member stops if the cluster is raised to a level
// that it does not support. Members publish "features", which are short texts, to say which levels they support, and to
// consent to a raise.
//
// A member consents only to the levels that its peers support. Otherwise a faulty member could get a raise accepted,
// and so stop an older peer. The exception is level 1, to which a member always consents.

// Old builds do not name their level. They publish only the versions of the user's state machine that they have. A
// build that supports level 1 adds `reservedVersion`, a number that no real machine has.
const featuresAtLevel0 = [versionsFeature([0])]
const featuresAtLevel1 = [versionsFeature([0, reservedVersion])]
const featuresAtLevel2 = ['level:2']

test.each([
  { peerLevel: 0, features: featuresAtLevel0, consentedLevel: 1 },
  { peerLevel: 1, features: featuresAtLevel1, consentedLevel: 1 },
  { peerLevel: 2, features: featuresAtLevel2, consentedLevel: 2 },
])(
  'a member whose peer supports level $peerLevel consents up to level $consentedLevel',
  ({ features, consentedLevel }) => {
    // The member is a, and its peer is b. A peer's features are in its metadata (its "contact") in the membership.
    const membership = simpleMembership(['a', 'b'], { b: writeContact({ disk: 'd', features }) })

    const levelOfA = commonLevelOf(membership, 'a')

    // Member a publishes one feature for each level to which it consents, from level 1 on.
    expect(consentFeaturesUpTo(levelOfA)).toHaveLength(consentedLevel)
  },
)
