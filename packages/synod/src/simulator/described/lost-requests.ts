import { jsonOf } from './json-codec.ts'
import type { ParticipantNode } from './participant-node.ts'

/**
 * Finds the requests of a simulated run that were _lost_, for example with a deposed leader: they were neither answered
 * nor rejected, and no node has decided them. Requests and decisions are matched by their JSON text.
 */
export class LostRequests {
  /** The texts of all requests so far. */
  private readonly requestTexts = new Set<string>()
  /** The text of each request that was neither answered nor rejected, by ID, even if its client gave up. */
  private readonly withoutOutcome = new Map<number, string>()

  submitted(request: { readonly id: number }): void {
    const text = JSON.stringify(request)
    this.requestTexts.add(text)
    this.withoutOutcome.set(request.id, text)
  }

  /** Notes that the request was answered or rejected. */
  gotOutcome(id: number): void {
    this.withoutOutcome.delete(id)
  }

  /** Returns the IDs of the requests that have no outcome, and that none of these nodes has decided. */
  find(nodes: readonly ParticipantNode<unknown>[]): ReadonlySet<number> {
    // Several nodes report the same decision, so keep one command for each index of the log.
    const commandsByIndex = new Map(
      nodes.flatMap(({ decided }) => decided.map(({ index, command }) => [index, command])),
    )
    const decidedTexts = new Set<string>()
    for (const command of commandsByIndex.values()) {
      if (command !== undefined) decidedTexts.add(JSON.stringify(jsonOf(command)))
    }

    // The decisions show what is lost only if the protocol decides the requests themselves. It may report no decisions
    // at all, or decide other commands, such as a batch that could contain any request. Then nothing counts as lost.
    const areAllRequests = [...decidedTexts].every((text) => this.requestTexts.has(text))
    if (decidedTexts.size === 0 || !areAllRequests) return new Set()

    const lost = [...this.withoutOutcome].filter(([, text]) => !decidedTexts.has(text))
    return new Set(lost.map(([id]) => id))
  }
}
