import type { NodeId } from 'synod/internal/core'
import type { Event } from '../../recording/lens.ts'
import { phrase } from '../../recording/phrase.ts'
import type { PaxosLook } from './look.ts'

// Narrates a Paxos proposer in the playground, by comparing its visible state (its look) with the previous one. In a
// look, '' stands for no ballot or no value. In a `phrase` template, an array such as `${[id]}` is shown as highlighted
// member names.

/** Reports that a proposer's ballot was refused, that it has begun phase 1, and that it has begun phase 2. */
export function proposerEvents(id: NodeId, now: PaxosLook, before: PaxosLook | undefined): readonly Event[] {
  const events: Event[] = []
  if (now.refusals > (before?.refusals ?? 0))
    events.push({
      phrase: phrase`${[id]} is overtaken by a higher ballot`,
      why: phrase`An acceptor has promised a higher ballot and refuses this one. The proposer retries after a random wait.`,
      tone: 'broken',
      isKeyEvent: true,
    })

  if (now.ballot !== '' && now.ballot !== before?.ballot)
    events.push({
      phrase: phrase`${[id]} prepares ballot ${now.ballot}`,
      why: phrase`Phase 1: it asks the acceptors to refuse lower ballots, and to report the value that they last accepted.`,
      tone: 'asks',
      isKeyEvent: true,
    })

  const hasNewProposal = now.proposes !== '' && (now.proposes !== before?.proposes || now.ballot !== before.ballot)
  if (hasNewProposal) events.push(proposalEvent(id, now))

  return events
}

/** Says where a proposer's value comes from: an acceptor's promise, or its own input. */
function proposalEvent(id: NodeId, { reports, proposes }: PaxosLook): Event {
  const reporters = Object.keys(reports).filter((acceptor) => reports[acceptor] !== '')
  const sources = reporters.filter((acceptor) => reports[acceptor] === proposes).toSorted()
  if (sources.length > 0)
    return {
      phrase: phrase`${[id]} adopts ${proposes}, which ${sources} had accepted`,
      why: phrase`That value may already be chosen, so it is the only safe one to propose.`,
      tone: 'leads',
      isKeyEvent: true,
    }

  // The value is the proposer's own. If an acceptor did report a value, then the student has switched off the rule
  // that would have made the proposer adopt it.
  const why =
    reporters.length === 0
      ? phrase`Phase 2: no promise reported an accepted value, so the proposer is free to use its own.`
      : phrase`It ignores the value that ${reporters} reported, which may already be chosen.`
  return { phrase: phrase`${[id]} proposes ${proposes}`, why, tone: 'leads', isKeyEvent: true }
}
