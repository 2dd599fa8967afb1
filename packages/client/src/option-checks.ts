// Checks the options that JavaScript callers pass to `connect` and to the methods of `Client`.
//
// Each method has a table of `Rules`, which maps the name of every option to a rule for its value. The rule `anyValue`
// accepts everything, and only marks the name as known.

import {
  aBoolean,
  aFunction,
  anIntegerFrom,
  aNonNegativeNumber,
  anyValue,
  aPositiveNumber,
  aString,
  checkOptions,
  readSwitch,
} from 'synod/internal/core'
import type { Advice, Rule, Rules } from 'synod/internal/core'
import type { ChannelTls } from 'synod/internal/grpc'
import type { Credentials } from './cluster/login.ts'
import type * as Options from './options.ts'

// The rules for single options. Each is named after its option, so that the tables below can list it by that name.
const signal: Rule = {
  expected: 'an AbortSignal, such as AbortSignal.timeout(ms)',
  // Null is accepted, and means that there is no signal.
  accepts: (value) => value === null || (typeof value === 'object' && 'aborted' in value),
}
const ttl = aPositiveNumber
const retry = aBoolean
const previous = aBoolean
const keysOnly = aBoolean

// The tables that several methods share, or build on.
const callRules: Rules<Options.CallOptions> = { signal }
const countRules = { revision: anyValue, serializable: anyValue, signal }
const lockRules: Rules<Options.LockOptions> = { ttl, retry, signal }

/** The methods of `Client` that take options. */
type Method =
  | 'get'
  | 'list'
  | 'count'
  | 'pages'
  | 'put'
  | 'delete'
  | 'transaction'
  | 'watch'
  | 'mirror'
  | 'lease'
  | 'register'
  | 'lock'
  | 'tryLock'
  | 'campaign'
  | 'lead'
  | 'leaders'

const methodRules: Record<Method, Rules<Readonly<Record<string, unknown>>>> = {
  get: { ...countRules, keysOnly },
  list: { ...countRules, keysOnly, limit: anyValue } satisfies Rules<Options.GetOptions>,
  put: { lease: anyValue, previous, signal } satisfies Rules<Options.PutOptions>,
  delete: { previous, signal } satisfies Rules<Options.DeleteOptions>,
  transaction: callRules,
  watch: { from: anyValue, previous, retry, signal } satisfies Rules<Options.WatchOptions>,
  lease: callRules,
  lock: lockRules,
  campaign: lockRules,
  count: countRules,
  pages: { size: anIntegerFrom(1), revision: anyValue, keysOnly, signal } satisfies Rules<Options.PagesOptions>,
  mirror: { onChange: aFunction, retry, signal } satisfies Rules<Options.MirrorOptions>,
  register: { ttl, retry, signal } satisfies Rules<Options.RegisterOptions>,
  tryLock: { wait: aNonNegativeNumber, ttl, signal } satisfies Rules<Options.TryLockOptions>,
  lead: lockRules,
  leaders: { vacancies: aBoolean, retry, signal } satisfies Rules<Options.LeadersOptions>,
}

const useSignal = 'for a time limit, pass `signal: AbortSignal.timeout(ms)`'
/** Hints for the error message about an unknown option, by the option's name. */
const advice: Advice = { timeout: useSignal, deadline: useSignal }

/** Throws `TypeError` if the options for this method of `Client` are invalid. */
export function checkOptionsOf(method: Method, options: object): void {
  checkOptions(`client.${method}`, options, methodRules[method], advice)
}

const connectRules: Rules<Options.ConnectOptions> = {
  timeout: aPositiveNumber,
  tls: anyValue,
  user: anyValue,
  namespace: aString,
}
const tlsRules: Rules<ChannelTls> = { ca: anyValue, cert: anyValue, key: anyValue, insecureSkipVerify: anyValue }
const userRules: Rules<Credentials> = { name: anyValue, password: anyValue }

export function checkConnect(options: Options.ConnectOptions): void {
  checkOptions('connect', options, connectRules)
  if (options.tls !== undefined) checkOptions("connect's `tls`", options.tls, tlsRules)
  // This throws for text that means neither true nor false.
  readSwitch('insecureSkipVerify', options.tls?.insecureSkipVerify)
  if (options.user !== undefined) checkOptions("connect's `user`", options.user, userRules)
}
