/**
 * A coverage goal is a situation that a test run should reach, such as an election. Some goals have cryptic names,
 * which cannot change because scripts look them up in the output of `--json`. This maps each such name to the plain
 * wording that reports for people show instead.
 */
export const goalTexts: ReadonlyMap<string, string> = new Map(
  Object.entries({
    // Raft and Multi-Paxos
    'a leader': 'a leader is elected',
    'leaders of two terms': 'two servers lead at once, in different terms',
    'leaders of two ballots': 'two servers lead at once, in different ballots',
    'an entry is overwritten': 'a server replaces an entry that is still on its disk (needs --late-disk 1)',
    'what an older ballot proposed is proposed again': 'a leader proposes a value from an older ballot again',
    'two led at once, in different terms': 'two members led at once, in different terms',
    'two led at once, in different ballots': 'two members led at once, in different ballots',
    'two campaigned in one term': 'two candidates competed in one term',
    'two were in phase 1 at once': 'two candidates were in phase 1 at once',
    'a follower cut off what a deposed leader had sent it': "a follower discarded a deposed leader's entries",
    'an entry of an older term was committed by one of the own (Figure 8)':
      "a leader committed an earlier term's entry along with a newer one (Figure 8)",
    'a slot was accepted before the one in front of it': 'slots were accepted out of order',
    'a leader proposed again what an older ballot had proposed': 'a leader proposed a value from an older ballot again',
    'a hole was found in a log': 'a member found that its log had lost entries',
    'a hole was repaired by the peers': 'a member recovered lost entries from its peers',
    'a part of a journal was lost': 'a member found that its journal had lost records',
    'what was lost was made good by the peers': 'a member recovered lost records from its peers',
    'a restart found a log': 'a member restarted with entries in its log',
    'a joint phase was entered': 'a membership change used joint consensus',
    'a joint phase was left by another leader than it was entered by':
      "a leader finished its predecessor's joint consensus",
    'a newcomer was caught up by a snapshot': 'a joining member caught up from a snapshot',
    'a change of the membership was taken back': 'an uncommitted membership change was discarded',

    // PBFT
    'a view after the first': 'a view change replaced the primary',
    'a view that was skipped': 'a view change failed, and another one followed',
    'a new view with requests of the old one': 'a new view took over requests from the old one',
    'a gap filled with a null request': 'a new view filled a gap with a null request',
    'a stable checkpoint': 'a checkpoint became stable',
    'behind the stable checkpoint': 'a replica fell behind the stable checkpoint',
    'a snapshot of others replaced the log': "a replica replaced its log with a peer's snapshot",

    // Paxos
    'two ballots at once': 'two proposers run ballots at once',
    'a value of another ballot is proposed': 'a proposer adopts a value from an earlier ballot',
    'an acceptor accepts twice': 'an acceptor accepts proposals in two ballots',
    'what was chosen is told again after a restart': 'a node reports the chosen value again after a restart',
    'a ballot of somebody without a wish': 'a node starts a ballot only to learn the chosen value',

    // Ben-Or
    'a second round': 'a node reaches the second round',
    'a third round': 'a node reaches the third round',
    'a value is taken over': 'a node changes its value after a round without a majority',
    'a proposal of nothing': 'a node sees no majority, and proposes no value',
    'a vote of a later round': 'a node receives a vote from a later round',
    'going on after a restart': 'a restarted node continues beyond the first round',
    'two rounds at once': 'the nodes are spread over three or more rounds',

    // Failure detectors and Chandra-Toueg
    'somebody is suspected': 'a process is suspected',
    'all others are': 'a process suspects all others',
    'a suspicion is taken back': 'a suspicion is withdrawn',
    'somebody is heard in another life': 'a heartbeat arrives from a restarted process',
    decided: 'a process decides',
    'all decided': 'all processes decide',
    'decided in a later round': 'a process decides after the first round',
    'decided after the first round': 'a process decides after the first round',
    'a proposal is taken over from an earlier round': 'a coordinator adopts a proposal from an earlier round',
    'a nack': 'a process suspects the coordinator, and sends a nack',
    'decided in two lives': 'a process reports its decision again after a restart',
    'taken along into a later round': 'a process skips ahead to a later round',
    'fewer than half are left': 'a process suspects more than half of the processes',
    'one is left': 'a process suspects all others',
    'one decides beside a crashed one': 'a process decides although another has crashed',

    // The Byzantine generals
    'a lieutenant does not do what the commander told it': 'a lieutenant decides against the order that it received',
    'two orders are seen': 'a general sees two different signed orders',

    // Blockchains
    'a reorganization': 'a node switches to another branch',
    'a reorganization three blocks deep': 'a node switches to another branch, and discards three or more blocks',
    'another target': 'the mining difficulty changes',
    'another schedule': 'an election changes the producers',
    'a payment in a block': 'a block includes a payment',
    'a validator lost its stake by its votes': 'a validator is slashed for conflicting votes',
    'a producer was caught with two blocks': 'a node is caught signing two blocks for one slot',
  }),
)

/** Describes a coverage goal of the simulator or the model checker. */
export function goalText(name: string): string {
  return goalTexts.get(name) ?? name
}
