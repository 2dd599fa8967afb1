/**
 * A cluster member: a consensus engine, its journal and a state machine, on a clock, disk and network that the caller
 * provides. Most programs use `replicate` from `synod` instead.
 *
 * @module
 */
export { defaultMemberOptions, type MemberOptions } from '../member/base/options.ts'
export { Member, type MemberParts } from '../member/index.ts'
