import { checkTitle } from 'synod/internal/simulator'

/**
 * What the checks of `synod simulate` mean, by their names, where a name does not speak for itself. The reports of a
 * campaign add these texts. Violations and replay files use the names alone.
 */
export const checkMeanings: ReadonlyMap<string, string> = new Map(
  Object.entries({
    // All protocols
    'no halt without a cause': 'a node stops only because of an injected fault',
    progress: 'once the faults end, the healthy nodes get their work done in time',
    agreement: 'no two nodes decide differently',
    integrity: 'no node changes its decision',
    validity: 'the decided value is one that was proposed',
    linearizability: 'clients get the results that a single server could have given',
    monotonicity: 'terms, ballots and rounds never decrease',
    'durable before sent': 'a message leaves only when the state behind it is on disk',

    // Replicated logs
    'stores agree': 'members that have applied the same entries hold the same data',
    'durable quorum': 'each committed entry is on the disks of a quorum',
    'changes are answered truly': 'the response to a membership change matches its effect',
    'a reverted member accepts no witness': 'a member on an old copy of its disk refuses peers that know more',
    'the reported tolerance is true': 'the cluster survives as many failures as it reports',
    'health is reported truly': 'a member that cannot serve says so',
    'members recover': 'all members work again after an outage',
    'a cluster of slow disks serves': 'writes succeed while all disks are slow, also after the leader has crashed',
    'a cluster of slow disks keeps its leader':
      'no member steps down or turns clients away for a problem that all share',
    'a salvage keeps a prefix of the history': 'a disaster recovery from one volume lacks no write before its last one',
    'no member mixes forked histories': 'a member that returns with lost writes appends none of the later ones to them',
    'only a forked member halts as forked': 'a member that agrees with a quorum is never stopped for its history',
    'a restored cluster continues': 'it accepts writes again once the operator has allowed a recovery',
    'a recovery keeps a prefix of the history': 'no acknowledged write survives without the earlier ones',
    'damaged voters elect no stale one': 'a majority that loses snapshots or records loses no acknowledged write',
    'the disk tells what a member knows': "a member's journal matches its state in memory",

    // Raft
    'election safety': 'no term has two leaders',
    'leader append-only': 'a leader never changes or removes its entries',
    'log matching': 'two logs that share an entry are identical up to it',
    'leader completeness': 'a new leader has every committed entry',
    'state machine safety': 'no two members commit different entries at one index',
    'a removed leader goes': 'it steps down once its removal is committed',
    'memberships of the log': "a member's memberships are those in its log",
    'membership of a snapshot': 'it is the last one committed up to the snapshot',
    'a leader follows its members': 'it tracks the progress of exactly the current members',

    // Paxos and Multi-Paxos
    P2c: 'once a value is chosen, higher ballots propose no other',
    'one value a slot': 'no two members decide different values for a log position',
    'one leader a round': 'the same voters never elect two ballots with the same round number',
    'a slot is left to its own voters': 'a membership takes effect exactly α slots after it was chosen',
    'the old voters stay until the new ones have their decisions': 'no snapshot lets them leave before that',
    'promises are kept': 'an acceptor never returns to a lower ballot',
    'ballots are new': 'a proposer never reuses a ballot, even after a restart',

    // Failure detectors and Chandra-Toueg
    'sound output': 'a process never suspects itself, or lists a suspect twice',
    'durable lives': 'a restarted process never reuses an incarnation number',
    'nothing stale': 'outdated heartbeats are ignored',
    'learns from mistakes': 'a false suspicion increases the timeout',
    'strong accuracy': 'a perfect detector never suspects a live process',
    'counts what is durable': 'a coordinator counts only responses that are on disk',
    'locked value': 'once a majority adopts a value, later rounds propose no other',

    // Blockchains
    'most work wins': 'each node follows the valid branch with the most work',
    'the ledger is that of the chain': "each node's balances match the blocks of its chain",
    'accountable safety': 'conflicting final blocks expose a third of the stake as faulty',
  }),
)

/** A check's name, followed by its meaning if it needs one. */
export function checkText(name: string): string {
  const meaning = checkMeanings.get(name)
  return meaning === undefined ? checkTitle(name) : `${name}: ${meaning}`
}
