/**
 * A cluster member: a consensus engine, its journal and a state machine, on a clock, disk and network that the caller
 * provides. Most programs use `replicate` from `synod` instead.
 *
 * @module
 */
export type { EngineEnvironment } from '../member/base/effects.ts'
export type { Contact } from '../member/membership/contact.ts'
export type { ChangeAnswer, MembershipChanged } from '../member/membership/membership-changes.ts'
export type { MemberDescription } from '../member/membership/self-description.ts'
export { defaultMemberOptions, type ChangeLimits, type MemberOptions } from '../member/base/options.ts'
export type { ParticipantEnvironment, ParticipantObserver } from '../participant/index.ts'
export type { Phase } from '../member/base/states.ts'

// `Member` is not deprecated. It comes from `legacy` because the exported class extends the current one with the field
// and method names of earlier releases, so that existing programs keep working.
export { Member, type MemberParts, type Replica } from './legacy/adapters/member.ts'

// The exports of earlier releases that have since been renamed or retired.
export * from './legacy/member.ts'
