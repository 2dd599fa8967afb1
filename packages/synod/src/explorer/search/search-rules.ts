import { aNonNegativeNumber, aNumber, type Advice, type Rule } from '../../core/index.ts'

/** The rules for the options that every kind of search has. */
export const commonRules: Readonly<Record<'maxStates' | 'seed', Rule>> = {
  maxStates: aNonNegativeNumber,
  seed: aNumber,
}

/** The error messages' hints for options that belong to `ActorSpace`, in case a user passes one to a search instead. */
export const searchAdvice: Advice = Object.fromEntries([
  ...['bounds', 'properties'].map((name) => [name, 'pass it to `new ActorSpace`'] as const),
  ...['crashes', 'losses', 'duplicates', 'inputs', 'timeouts'].map(
    (name) => [name, 'pass it to `new ActorSpace`, inside `bounds`'] as const,
  ),
])
