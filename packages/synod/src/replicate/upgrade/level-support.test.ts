import { expect, test } from 'vitest'
import { simpleMembership } from '../../core/index.ts'
import { reservedVersion } from '../../machine/index.ts'
import { writeContact } from '../../member/index.ts'
import { commonLevelOf, consentFeaturesUpTo } from './level-support.ts'
import { versionsFeature } from './versions.ts'

// A member publishes one feature for each cluster level to which it consents. The peers here support the levels 0, 1
// and 2, each in the form in which its release publishes that.
test.each([
  { peer: [versionsFeature([0])], consentedLevels: 1 },
  { peer: [versionsFeature([0, reservedVersion])], consentedLevels: 1 },
  { peer: ['level:2'], consentedLevels: 2 },
])(
  'a member consents to a raise at which its peer would stop only once that peer is upgraded: $peer',
  ({ peer, consentedLevels }) => {
    const membership = simpleMembership(['a', 'b'], { b: writeContact({ disk: 'd', features: peer }) })

    const consent = consentFeaturesUpTo(commonLevelOf(membership, 'a'))

    expect(consent).toHaveLength(consentedLevels)
  },
)
