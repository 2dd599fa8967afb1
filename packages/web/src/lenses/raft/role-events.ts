import type { NodeId } from 'synod/internal/core'
import type { Event, Past } from '../../recording/lens.ts'
import { phrase, type Phrase } from '../../recording/phrase.ts'
import { rulesOff } from '../../recording/rule-switch.ts'
import type { RaftLook } from './look.ts'

// Narrates Raft's elections in the playground, by comparing a member's visible state (its look) with the previous one.
// In a `phrase` template, an array such as `${[id]}` is shown as highlighted member names. Section numbers refer to the
// Raft paper, or to Ongaro's dissertation where it is named.

/** Reports that a member has taken a new role, or that a candidate stands again in a later term. */
export function roleEvents(id: NodeId, now: RaftLook, before: RaftLook, past: Past): readonly Event[] {
  const isNewElection = now.raftRole === 'candidate' && now.term !== before.term
  if (now.raftRole === before.raftRole && !isNewElection) return []

  // A look's `number` is a text such as "term 2".
  const { number: termName, term } = now
  switch (now.raftRole) {
    case 'preCandidate':
      return [
        {
          phrase: phrase`${[id]} hears no leader, and asks who would vote for it`,
          why: phrase`This extension, Pre-Vote, does not increase the term, so a member that was only cut off cannot depose a working leader (Ongaro §9.6).`,
          tone: 'asks',
        },
      ]
    case 'candidate':
      return [
        {
          phrase: phrase`${[id]} stands for election in ${termName}`,
          why: phrase`It votes for itself and asks the others. Each member has one vote per term (§5.2).`,
          tone: 'asks',
          isKeyEvent: true,
        },
      ]
    case 'leader':
      return [
        {
          phrase: phrase`${[id]} leads ${termName}, with the votes of ${electorsOf(id, term, past)}`,
          why: phrase`They are a majority. Each member may vote only once per term, so no other member can win ${termName} (§5.2).`,
          tone: 'leads',
          isKeyEvent: true,
        },
      ]
    case 'follower':
      return followerEvents(id, now, before, past)
  }
}

/** Explains why a member has become a follower, unless that is routine. */
function followerEvents(id: NodeId, now: RaftLook, before: RaftLook, past: Past): readonly Event[] {
  // A member that has crashed and restarted did not give up its role.
  if (past.wasDown) return []

  if (before.raftRole === 'leader') return [steppedDown(id, now, before), ...disruption(id, now, before, past)]

  // A candidate normally yields to a leader or to a higher term. If it has seen neither, it has given up by itself.
  const hasGivenUp = before.raftRole === 'candidate' && now.term === before.term && !now.knowsLeader
  return hasGivenUp ? [gaveUp(id, now.term, past)] : []
}

function gaveUp(id: NodeId, term: number, past: Past): Event {
  return {
    phrase: phrase`${[id]} gives up the election (an extension)`,
    why: phrase`It can no longer win term ${term}, so Synod, like etcd, makes it a follower. In the paper, it remains a candidate (§5.2).`,
    tone: 'calm',
    // A key event becomes the page's headline. If a rival has already won, its victory should remain the headline.
    isKeyEvent: !hadLeaderSince(term, past),
  }
}

/** Whether a leader of this term or of a later one has sent an AppendEntries, the only message with `leaderCommit`. */
function hadLeaderSince(term: number, { messages }: Past): boolean {
  return messages.some(({ fields = {} }) => 'leaderCommit' in fields && Number(fields['term']) >= term)
}

function steppedDown(id: NodeId, now: RaftLook, before: RaftLook): Event {
  return { phrase: phrase`${[id]} steps down`, why: whySteppedDown(id, now, before), tone: 'broken', isKeyEvent: true }
}

function whySteppedDown(id: NodeId, now: RaftLook, before: RaftLook): Phrase {
  if (now.term > before.term) return phrase`It has seen a higher term, so its own term is over (§5.1).`
  if (!now.voters.includes(id)) return phrase`It is no longer a voter (Ongaro §4.2.2).`
  return phrase`It has not heard from a majority for an election timeout, so there may be a new leader. This is the CheckQuorum extension (Ongaro §6.2).`
}

/** The student can switch these rules off. They protect only availability, so no invariant fails without them. */
const availabilityRules = new Set(['pre-vote', 'recent-heartbeat'])

/** Shows the harm of switching such a rule off: a working leader is deposed by a higher term that has no leader. */
function disruption(id: NodeId, now: RaftLook, { term: ledTerm }: RaftLook, past: Past): readonly Event[] {
  const isRuleOff = rulesOff(past.plan).some((rule) => availabilityRules.has(rule))
  if (now.term === ledTerm || !isRuleOff) return []
  if (hadLeaderSince(ledTerm + 1, past)) return []

  return [
    {
      phrase: phrase`${[id]} was deposed by term ${now.term}, which had no leader`,
      why: phrase`No write can be committed until a member wins an election.`,
      tone: 'broken',
      isKeyEvent: true,
      isDamage: true,
    },
  ]
}

/** The members that elected a leader. They are read from the messages, because its state no longer has the votes. */
function electorsOf(id: NodeId, term: number, { messages, now: currentTime }: Past): readonly NodeId[] {
  const votes = messages.filter(
    ({ to, about, arrives = Infinity }) => to === id && about === `vote ${term}` && arrives <= currentTime,
  )
  return [...new Set([id, ...votes.map(({ from }) => from)])].toSorted()
}
