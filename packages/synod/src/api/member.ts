/**
 * A cluster member: a consensus engine, its journal and a state machine, on a clock, disk and network that the caller
 * provides. Most programs use `replicate` from `synod` instead.
 *
 * @module
 */
export type { EngineEnvironment } from '../member/effects.ts'
export type { Contact } from '../member/membership/contact.ts'
export type { ChangeAnswer, MembershipChanged } from '../member/membership/membership-changes.ts'
export type { MemberDescription } from '../member/membership/self-description.ts'
export { defaultMemberOptions, type ChangeLimits, type MemberOptions } from '../member/options.ts'
export type { ParticipantEnvironment, ParticipantObserver } from '../participant/index.ts'
export type { Phase } from '../member/states.ts'
export { Member, type MemberParts, type Replica } from './legacy/adapters/member.ts'
export * from './legacy/member.ts'
