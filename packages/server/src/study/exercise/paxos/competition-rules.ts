import { majority } from 'synod/internal/core'
import { isSameProposal, proposalText } from './contract.ts'
import { earlierUseOfBallot, firstSent, lastStartIndex, promisesReceived, type PaxosRule } from './rules.ts'

// The rules of "Paxos Made Simple" for stage 2 of the exercise, in which several proposers compete.
//
// A step is one call of a handler at the node `id`. After each, a rule's `check` gets the step and the `history` of all
// nodes' steps, and returns a description of the mistake, or undefined. The student also sees `text` and `source`.

const oneValuePerBallot: PaxosRule = {
  source: '§2.2, phase 2a',
  text: 'A ballot has one value. Once a proposer has sent accept, neither a later promise nor another client changes that value.',
  check(step, history) {
    const accept = firstSent(step, 'accept')
    if (accept === undefined) return undefined

    // Only the steps since the last restart matter here. A ballot from before it is the subject of `freshBallots`.
    const ownSteps = history.slice(lastStartIndex(step, history)).filter(({ id }) => id === step.id)
    const accepts = ownSteps.map((ownStep) => firstSent(ownStep, 'accept'))
    const first = accepts.find((earlier) => earlier?.ballot === accept.ballot)
    if (first?.value === accept.value) return undefined
    return `${step.id} proposed both "${first?.value}" and "${accept.value}" in ballot ${accept.ballot}.`
  },
}

const uniqueBallots: PaxosRule = {
  source: '§2.2 and §2.5',
  text: 'No two proposers use the same ballot. For example, use round * nodes.length + nodes.indexOf(env.self).',
  check(step, history) {
    const earlierProposer = earlierUseOfBallot(step, history)?.from
    if (earlierProposer === undefined || earlierProposer === step.id) return undefined

    return `${earlierProposer} and ${step.id} both used ballot ${firstSent(step, 'prepare')?.ballot}.`
  },
}

const keepPromises: PaxosRule = {
  source: '§2.2, P1a',
  text: 'An acceptor neither promises nor accepts a ballot below state.promised. Accepting a ballot also raises state.promised to it, or an older proposal could replace a newer one.',
  check(step) {
    const { id, before, after } = step
    const { promised, accepted } = after
    const hasJustAccepted = accepted !== null && !isSameProposal(accepted, before.accepted)
    if (hasJustAccepted && accepted.ballot < before.promised)
      return `${id} accepted ${proposalText(accepted)}, although it had promised ballot ${before.promised}.`

    // A node can go back on its promise in two ways: by lowering `state.promised`, or by sending a lower promise.
    const sentPromise = firstSent(step, 'promise')?.ballot ?? promised
    const lowestPromise = Math.min(promised, sentPromise)
    if (lowestPromise < before.promised)
      return `${id} promised ballot ${lowestPromise} after ballot ${before.promised}.`

    if (accepted !== null && accepted.ballot > promised)
      return `${id} accepted ${proposalText(accepted)}, but left state.promised at ${promised}.`
    return undefined
  },
}

const reportAccepted: PaxosRule = {
  source: '§2.2, phase 1b',
  text: 'An acceptor keeps the last proposal that it accepted, and reports it in every promise, with the ballot in which it was accepted.',
  check(step) {
    const { id, before, after } = step
    if (before.accepted !== null && after.accepted === null)
      return `${id} forgot that it had accepted ${proposalText(before.accepted)}.`

    const promise = firstSent(step, 'promise')
    if (promise === undefined || isSameProposal(promise.accepted, before.accepted)) return undefined
    return `${id}’s promise reports ${proposalText(promise.accepted)}, but it had accepted ${proposalText(before.accepted)}.`
  },
}

const adoptHighest: PaxosRule = {
  source: '§2.2, P2c and phase 2a',
  text: 'A proposer takes the value with the highest ballot among the promises, because that value may already be chosen. It uses its own value only if no promise reports one.',
  check(step, history) {
    const accept = firstSent(step, 'accept')
    if (accept === undefined) return undefined

    const promises = promisesReceived(step.id, accept.ballot, history)
    const ascending = [...promises.values()].toSorted((a, b) => (a?.ballot ?? 0) - (b?.ballot ?? 0))

    // The proposer may base its choice on any majority of the promises, so several values can be right. For example,
    // let three be a majority, and let four promises report the ballots 1, 2, 3 and 4. The highest is 3 in the majority
    // {1, 2, 3}, and 4 in any other. In general, every report from the majority-th lowest on is the highest of some
    // majority. If such a report is null, that majority has accepted nothing, and the proposer may use any value.
    const usableReports = ascending.slice(majority(step.nodes.length) - 1)
    const isAllowed = usableReports.some((report) => report === null || report.value === accept.value)
    if (isAllowed) return undefined

    const reports = [...promises].map(([id, report]) => `${id} had accepted ${proposalText(report)}`)
    return `${step.id} proposed ${proposalText(accept)}, although the promises said: ${reports.join('; ')}.`
  },
}

/** The rules that stage 2 adds. */
export const competitionRules: readonly PaxosRule[] = [
  uniqueBallots,
  keepPromises,
  reportAccepted,
  oneValuePerBallot,
  adoptHighest,
]
