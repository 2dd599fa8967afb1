import { defaultMemberOptions } from '../../packages/synod/src/member/base/options.ts'

// A member writes or reads whole journal segments when it starts, which with the default size takes two thirds of the
// start's CPU time. `replicate()` has no option for that size, so this changes it for all members in a test's own
// process. The examples and the manual run in other processes, and so keep the default.
Object.assign(defaultMemberOptions, { segmentBytes: 1024 * 1024 })
