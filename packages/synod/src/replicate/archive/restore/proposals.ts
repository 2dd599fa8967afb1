/**
 * Lets the members of a new cluster agree on the index to which they restore a lineage. Each may see another end,
 * because an upload of the old cluster can arrive late.
 *
 * Each member stores the index that it has reached as a _proposal_. Once all members have one, the highest counts. That
 * needs no lock or conditional write: no proposal is ever replaced, and a member that restarts keeps the one it has, so
 * all members choose from the same set.
 *
 * The proposals stay in the archive, as the record that this restore was done.
 *
 * @module
 */
import { encodeUtf8, Reader, sha256, Writer, type Index } from '../../../core/index.ts'
import { readTexts, writeTexts } from '../../../machine/index.ts'
import { seal, unseal } from '../envelope.ts'
import { collect } from '../reading.ts'
import type { ArchiveStore, StoreCallOptions } from '../stores/store.ts'
import type { RestoreRequest } from './option.ts'

export interface Proposal {
  /** The member's name. */
  readonly member: string
  readonly index: Index
  /** When it was made. This is never before the end of the lineage that the member saw. */
  readonly time: number
  /** The lineages that the archive had then. */
  readonly lineages: readonly string[]
}

/** An upload that arrives late holds entries from before the proposals. This allows for clocks that differ. */
const clockMarginMs = 60_000

/** The proposals for one value of `archive.restore`. */
export class Proposals {
  private readonly store: ArchiveStore
  private readonly folder: string
  private readonly options: StoreCallOptions

  /** `store` is the new cluster's own archive, also if the lineage is in another one. */
  constructor(store: ArchiveStore, lineage: string, request: RestoreRequest, options: StoreCallOptions) {
    const named = request.lineage === undefined ? 'only' : 'named'
    // A folder with the name of another archive's lineage would look like a lineage of this one.
    const restores = request.from === undefined ? `${lineage}/restores` : `restores/${lineage}`

    this.store = store
    this.folder = `${restores}/${named}-${request.time ?? 'end'}/`
    this.options = options
  }

  async read(): Promise<Proposal[]> {
    const { store, options } = this
    const proposals: Proposal[] = []

    for (const { key } of await collect(store.list(this.folder, options))) {
      const bytes = Buffer.concat(await collect(store.get(key, options)))
      const input = new Reader(unseal(key, bytes).header)
      proposals.push({ member: input.text(), index: input.u53(), time: input.u53(), lineages: readTexts(input) })
    }
    return proposals
  }

  async add(proposal: Proposal): Promise<void> {
    const out = new Writer()
    out.text(proposal.member)
    out.u53(proposal.index)
    out.u53(proposal.time)
    writeTexts(out, proposal.lineages)

    const key = this.folder + sha256(encodeUtf8(JSON.stringify(proposal))).slice(0, 32)
    await this.store.put(key, seal(key, out.written), this.options)
  }
}

/**
 * Leaves out the proposals that would restore an outdated state: those of an abandoned attempt, after which the old
 * cluster has gone on writing until `endTime`, and those of a completed restore.
 */
export function currentOf(
  proposals: readonly Proposal[],
  { members, lineages }: { readonly members: readonly string[]; readonly lineages: readonly string[] },
  endTime: number,
): Proposal[] {
  const recent = proposals.filter(({ member, time }) => members.includes(member) && endTime <= time + clockMarginMs)
  return recent.filter((proposal) => !lineages.some((lineage) => hasBegunAfter(lineage, proposal)))
}

/** If a lineage has begun after a proposal, that restore was completed, and has served. */
export function hasBegunAfter(lineage: string, proposal: Proposal): boolean {
  return !proposal.lineages.includes(lineage)
}
