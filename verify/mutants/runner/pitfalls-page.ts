import type { Mutant } from './mutant.ts'

/** The section titles, by the letter of a pitfall's number. */
const subjects: Readonly<Record<string, string>> = {
  A: 'Persistence',
  B: "Raft's core",
  C: 'Paxos',
  D: 'Reads',
  E: 'Membership',
  F: 'Snapshots',
  G: 'Clients',
  I: 'PBFT',
  J: 'Synchronous Byzantine agreement',
  K: 'Randomized consensus',
  L: 'Failure detectors and Chandra-Toueg',
  M: 'Proof of work and ledgers',
  N: 'Proof of stake',
  W: 'HTTP and gRPC',
}

/** The number of the pitfall that a mutant shows, from the mutant's name: `A1`, or undefined. */
export function pitfallOf({ name }: Mutant): string | undefined {
  return /(?:^|-)([a-z]\d+)-/.exec(name)?.[1]?.toUpperCase()
}

/** The list in verify/pitfalls.md: one line for each mutant with a number, by subject. */
export function pitfallList(mutants: readonly Mutant[]): string {
  const byName = mutants.toSorted((a, b) => (`${a.name}.` < `${b.name}.` ? -1 : 1))
  const numbered = byName.map((mutant) => [pitfallOf(mutant), mutant] as const).toSorted(byNumber)

  const lines = new Map<string, string[]>()
  for (const [number, mutant] of numbered) {
    if (number === undefined) continue
    const title = subjects[number.charAt(0)] ?? 'Others'
    lines.set(title, [...(lines.get(title) ?? []), `- [${number}](../${mutant.test}): ${mutant.description}`])
  }

  return [...lines].map(([title, items]) => `### ${title}\n\n${items.join('\n')}\n`).join('\n')
}

function byNumber(
  [a = '']: readonly [string | undefined, Mutant],
  [b = '']: readonly [string | undefined, Mutant],
): number {
  return a.charAt(0).localeCompare(b.charAt(0)) || Number(a.slice(1)) - Number(b.slice(1))
}
