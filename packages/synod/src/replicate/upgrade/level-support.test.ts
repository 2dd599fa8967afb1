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
// A member consents only to the levels that its peers support. The exception is level 1, to which it always consents.

// Old builds do not name their level. They list versions of the state machine, and `reservedVersion` means level 1.
const featuresAtLevel0 = [versionsFeature([0])]
const featuresAtLevel1 = [versionsFeature([0, reservedVersion])]
const featuresAtLevel2 = ['level:2']

test.each([
  { peer: featuresAtLevel0, consentedLevels: 1 },
  { peer: featuresAtLevel1, consentedLevels: 1 },
  { peer: featuresAtLevel2, consentedLevels: 2 },
])(
  'a member consents to a raise at which its peer would stop only once that peer is upgraded: $peer',
  ({ peer, consentedLevels }) => {
    // The member is a, and its peer is b.
    const membership = simpleMembership(['a', 'b'], { b: writeContact({ disk: 'd', features: peer }) })

    const consentFeatures = consentFeaturesUpTo(commonLevelOf(membership, 'a'))

    // There is one feature for each level from 1 on.
    expect(consentFeatures).toHaveLength(consentedLevels)
  },
)
