import { expect, test } from 'vitest'
import { simpleMembership } from '../../core/index.ts'
import { writeContact } from '../../member/index.ts'
import type { LocalMember } from './local-member.ts'
import { loneId } from './names.ts'
import { PeerFailures } from './peer-failures.ts'

test('a peer that began as a lone member is called by its name', () => {
  const membership = simpleMembership([loneId], { [loneId]: writeContact({ name: 'a' }) })
  const member = { isJoining: false, status: { membership } as LocalMember['status'] }
  const connections = new Map([[loneId, { failure: { reason: 'timed out' } }]])
  const failures = new PeerFailures({ member, connections: () => connections, isByzantine: false })

  const message = failures.addTo('no quorum')

  expect(message).toBe('no quorum. No connection to member a: timed out')
})
