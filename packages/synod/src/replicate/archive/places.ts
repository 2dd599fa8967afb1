import { Malformed, membersOf, type Logger, type NodeId } from '../../core/index.ts'
import { readContact } from '../../member/index.ts'
import type { Alarm } from '../base/alarm.ts'
import type { LocalMember } from '../base/local-member.ts'
import { decodePlaceMessage, encodePlaceMessage, isPlaceMessage, placesFeature } from '../base/place-message.ts'
import type { Signals } from '../base/signals.ts'

/** Each move of a member adds a place, and only those of the last minute can matter. */
const placesMax = 64

interface PlacesParts {
  readonly place: string
  readonly member: LocalMember
  readonly signals: Signals
  readonly log: Logger
}

/**
 * The places at which this cluster's members run, or have run. A lease names its holder's place, so this tells an
 * earlier leader's lease from that of another cluster. It is never stored, so no copy of a directory has it.
 */
export class Places {
  readonly own: string
  private readonly parts: PlacesParts
  private readonly alarm: Alarm
  /** The places that peers have reported, the most recent last. */
  private readonly reported = new Set<string>()
  private readonly awaitingResponse = new Set<NodeId>()
  /** The term, the leader and the peers at the last exchange. */
  private lastOccasion = ''

  constructor(parts: PlacesParts) {
    const { place, member, signals } = parts
    this.own = place
    this.parts = parts
    this.alarm = member.alarm(() => this.sendWhatIsDue())

    signals.statusChanged.on(this.alarm.soon)
    signals.received.on(({ from, bytes }) => isPlaceMessage(bytes) && this.received(from, bytes))
  }

  has(place: string): boolean {
    return place === this.own || this.reported.has(place)
  }

  /** Tells all peers the known places, and asks for theirs. Returns false if the member has no such peers. */
  exchange(): boolean {
    const { peers } = this
    this.send(peers, true)
    return peers.length > 0
  }

  private get peers(): NodeId[] {
    const { self, status } = this.parts.member
    return membersOf(status.membership).filter(
      (id) => id !== self && readContact(status.membership.contacts[id]).features.includes(placesFeature),
    )
  }

  private sendWhatIsDue(): void {
    this.send([...this.awaitingResponse], false)
    this.awaitingResponse.clear()

    // A member that has just started learns of the leader, and then gets the places that its peers remember.
    const { term, leader } = this.parts.member.status
    const occasion = [term, leader, ...this.peers].join()
    if (leader === undefined || occasion === this.lastOccasion) return

    this.lastOccasion = occasion
    this.exchange()
  }

  private send(peers: readonly NodeId[], wantsResponse: boolean): void {
    const { member } = this.parts
    if (peers.length === 0) return

    const bytes = encodePlaceMessage({ wantsResponse, places: [...this.reported, this.own] })
    member.enter(() => {
      for (const peer of peers) member.sendToPeer(peer, bytes)
    })
  }

  private received(from: NodeId, bytes: Uint8Array): void {
    try {
      const { wantsResponse, places } = decodePlaceMessage(bytes)
      for (const place of places) this.remember(place)
      if (!wantsResponse) return

      this.awaitingResponse.add(from)
      this.alarm.soon()
    } catch (error) {
      if (!(error instanceof Malformed)) throw error
      this.parts.log.warn('dropped a message about the archive that cannot be read', { why: error.message })
    }
  }

  private remember(place: string): void {
    this.reported.delete(place)
    this.reported.add(place)

    const [oldest = ''] = this.reported
    if (this.reported.size > placesMax) this.reported.delete(oldest)
  }
}
