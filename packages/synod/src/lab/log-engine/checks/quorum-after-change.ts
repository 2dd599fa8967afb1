import type { FaultModel, Membership, MembershipChange, NodeId } from '../../../core/index.ts'
import type { Answer, Check, SimulatedNode, World } from '../../../simulator/index.ts'

/** A request to change the membership. */
interface Request {
  /** Its removals, demotions and promotions. */
  readonly changes: readonly MembershipChange[]
  /** The machines that had a fault when it was made. */
  readonly faults: ReadonlyMap<NodeId, KnownFault>
}

/** A fault that a machine had at some moment. */
interface KnownFault {
  /** Completes a sentence about the machine, such as "is down". */
  readonly text: string
  /** Whether the machine has been unable to store and acknowledge entries ever since. */
  lasts(): boolean
}

/**
 * Checks that an accepted membership change leaves a working quorum. `StoreRun` reports each request to `requested`,
 * and each membership that appears in a log to `logged`.
 *
 * A voter counts as failed if it has a fault from before the request until the change enters a log. The check does not
 * wait for the response, because a change that loses the quorum gets none.
 */
export class QuorumAfterChange<Simulated extends SimulatedNode> {
  private readonly world: World<Simulated>
  private readonly faultModel: FaultModel
  private readonly check: Check
  /** The requests that may still take effect, the oldest first. */
  private readonly requests = new Set<Request>()
  /** The sets of voters that have been checked, as text. */
  private readonly checkedVoters = new Set<string>()

  constructor(world: World<Simulated>, faultModel: FaultModel, check: Check) {
    this.world = world
    this.faultModel = faultModel
    this.check = check
  }

  /** Records a request, with the faults that exist now. The returned function must be called with the response. */
  requested(changes: readonly MembershipChange[]): (answer: Answer) => void {
    const checked = changes.filter(({ type }) => ['remove', 'demote', 'promote'].includes(type))
    const faults = new Map<NodeId, KnownFault>()
    for (const id of this.world.nodes.keys()) {
      const fault = this.faultOf(id)
      if (fault !== undefined) faults.set(id, fault)
    }

    // The check is only put to the test if a member has a fault. `life` is 0 for a node that was never
    // started, which is not a member.
    const hasFaultyMember = [...faults.keys()].some((id) => this.world.node(id).life > 0)
    if (checked.length > 0 && hasFaultyMember) this.check.markInForce()

    const request = { changes: checked, faults }
    this.requests.add(request)
    return (answer) => {
      // A request with an unknown outcome may still take effect.
      if (answer !== 'unknown') this.requests.delete(request)
    }
  }

  /** Checks a membership that is in some member's log, once. `decided` is the newest committed one, if any is known. */
  logged({ voters }: Membership, decided: Membership | undefined): void {
    const key = voters.join()
    // A node that is added later begins with an empty membership, which is not a change.
    if (this.checkedVoters.has(key) || voters.length === 0) return

    this.checkedVoters.add(key)
    if (decided === undefined) return

    // Find the request that caused this change: one that promotes a new voter, or removes or demotes a former one.
    // Joining members are ignored, because they become voters without a request.
    const isChanged = (id: NodeId): boolean =>
      voters.includes(id) !== decided.voters.includes(id) && !decided.joining.includes(id)
    const isCause = ({ type, id }: MembershipChange): boolean =>
      isChanged(id) && voters.includes(id) === (type === 'promote')
    const request = [...this.requests].find(({ changes }) => changes.some(isCause))

    // Find the voters whose fault has lasted since that request. Without a request, there are none.
    const failed = [...(request?.faults ?? [])].filter(([id, fault]) => voters.includes(id) && fault.lasts())
    if (voters.length - failed.length >= this.faultModel.quorum(voters.length)) return

    const reasons = failed.map(([id, { text }]) => `${id} ${text}`).join(', and ')
    this.check.fail(
      `the voters were changed from ${decided.voters.join(', ')} to ${voters.join(', ')}, although ${reasons}`,
    )
  }

  /** Returns a fault that keeps this machine from acknowledging entries now, or undefined if it has none. */
  private faultOf(id: NodeId): KnownFault | undefined {
    const { world } = this
    const node = world.node(id)
    // These are the values of this moment. A fault has lasted if they are unchanged: `life` increases at every start
    // and crash, `syncs` counts the disk's syncs, and `shortage` is the error of a full disk.
    const { life, syncs, disk } = node
    const { shortage } = disk

    const received = (): string => [...node.received.values()].join()
    const receivedBefore = received()
    const isCutOff = (): boolean => [...node.links.keys()].every((peer) => world.link(`${peer}>${id}`).isCut)

    const faults: KnownFault[] = [
      { text: 'is down', lasts: () => !world.isUp(id) && node.life === life },
      { text: 'is paused', lasts: () => node.stalled && node.syncs === syncs },
      { text: 'has a disk that hangs', lasts: () => node.diskStalledUntil > world.now && node.syncs === syncs },
      {
        text: 'has a full disk',
        lasts: () => shortage !== undefined && disk.shortage === shortage && node.life === life,
      },
      // Being cut off counts only while the machine syncs nothing: a leader that becomes the only voter needs no peer.
      {
        text: 'receives no messages',
        lasts: () => isCutOff() && received() === receivedBefore && node.syncs === syncs,
      },
    ]
    return faults.find((fault) => fault.lasts())
  }
}
