import { expect, test, vi } from 'vitest'
import { simpleMembership } from '../../core/index.ts'
import { initialIdentity } from '../setup/identity.ts'
import { noMarkYet, withMark } from '../joining/founding-mark.ts'
import { foundingList, type Answer } from '../joining/messages.ts'
import { haltIfStranded } from './stranded-founder.ts'

// In each test, b has formatted its directory for a new cluster, and asks a and c while it waits for them.

const urls = { a: 'a', b: 'b', c: 'c' }
const membership = simpleMembership(['a', 'b', 'c'])
const derivedId = initialIdentity({ node: 'b', engine: 'raft', urls, publicKeys: undefined }).cluster
const ownMark = '0000000b'
const otherMark = '0000000f'

function empty(name: string, mark: string): Answer {
  return {
    type: 'empty',
    name,
    disks: new Map(),
    list: foundingList('raft', urls),
    isRestored: false,
    hasConsent: true,
    mark,
  }
}

function member(name: string, mark: string): Answer {
  const introduction = { cluster: withMark(derivedId, mark), protocol: 'raft', decided: 1, membership }
  return { type: 'member', name, self: name, disks: new Map(), introduction, obstacle: undefined }
}

async function halts(a: Answer, c: Answer, { isRestored = false } = {}) {
  const cluster = withMark(derivedId, ownMark)
  const halt = vi.fn<() => void>()
  const replica = {
    local: { isJoining: true, halt },
    member: { options: { cluster }, status: { membership } },
    parts: { engine: 'raft', description: { name: 'b' }, isRestored, host: { enter: (call: () => void) => call() } },
  }

  await haltIfStranded(replica as never, urls, { ask: async (url) => (url === 'a' ? a : c) })
  return halt.mock.calls.length > 0
}

test('of two founders with different marks, the later name halts', async () => {
  expect(await halts(empty('a', otherMark), empty('c', ownMark))).toBe(true)
  expect(await halts(empty('a', noMarkYet), empty('c', otherMark))).toBe(false)
})

test('a founder halts if its peers have formed only a cluster with another ID', async () => {
  expect(await halts(member('a', otherMark), empty('c', noMarkYet))).toBe(true)
  expect(await halts(member('a', otherMark), member('c', ownMark))).toBe(false)
})

test('a founder with restored data keeps waiting', async () => {
  expect(await halts(member('a', otherMark), empty('c', noMarkYet), { isRestored: true })).toBe(false)
})
