import { present, type NodeId } from 'synod/internal/core'
import type { ChainMember, Schedule } from './member.ts'

// The output of the commands `accounts` and `status` in `synod chain dev`. Nodes that agree share a line:
//
//   alice 0, bob 10 at a, b
//   alice 10, bob 0 at c, d

export function accountLines(members: readonly ChainMember[], accounts: readonly string[]): string[] {
  return groupedLines(members, (member) => {
    const { ledger } = member.node.chain
    return accounts.map((account) => `${account} ${ledger.account(account).balance}`).join(', ')
  })
}

export function heightLines(members: readonly ChainMember[]): string[] {
  return groupedLines(
    members,
    (member) => `${member.height} blocks, ${member.decidedHeight} of them decided`,
    // Two chains of the same length may differ, so nodes share a line only if they have the same newest block.
    (member) => member.node.chain.head,
  )
}

/** Only for delegated proof of stake (DPoS), whose producers are elected. */
export function producerLines(members: readonly ChainMember[]): string[] {
  return groupedLines(members, (member) => scheduleText(present(member.schedule(), 'all nodes run DPoS')))
}

function scheduleText({ current, nominated, next }: Schedule): string {
  const elected = next === undefined ? '' : ` (elected next: ${next.join(', ')})`
  const waiting = nominated === undefined ? '' : ` (nominated, but not all ready: ${nominated.join(', ')})`
  return `producers ${current.join(', ')}${elected}${waiting}`
}

/** Nodes share a line if they have the same description and the same result of `distinguish`, which is not shown. */
function groupedLines(
  members: readonly ChainMember[],
  describe: (member: ChainMember) => string,
  distinguish: (member: ChainMember) => string = () => '',
): string[] {
  const groups = new Map<string, { readonly text: string; readonly ids: NodeId[] }>()
  for (const member of members) {
    const text = describe(member)
    const key = `${text} ${distinguish(member)}`
    const group = groups.get(key) ?? { text, ids: [] }
    group.ids.push(member.id)
    groups.set(key, group)
  }

  const agreement = groups.size === 1 ? ': the same' : ''
  return [...groups.values()].map(({ text, ids }) => `${text}${agreement} at ${ids.join(', ')}`)
}
