import type { CommandContext } from '../../machine/index.ts'

/** Reports a bug in the machine under test. */
export type Fault = (message: string, cause?: Error) => void

/** The contexts for two runs of one command, and the effects, timers and events that each run has requested. */
export interface Repeatable {
  readonly trial: CommandContext<unknown>
  readonly trialRequests: readonly unknown[]
  readonly real: CommandContext<unknown>
  readonly realRequests: readonly unknown[]
}

/** Splits a context into two that give the same random numbers, and refuse the same requests. */
export function repeatable(context: CommandContext<unknown>): Repeatable {
  const drawn: number[] = []
  /** The outcome of each request, which only the first run passes on. */
  const outcomes: { readonly error?: unknown }[] = []
  const contextWith = (requests: unknown[]): CommandContext<unknown> => {
    let next = 0
    const recorded =
      <Given extends unknown[]>(name: string, request: (...given: Given) => void) =>
      (...given: Given): void => {
        const outcome = (outcomes[requests.length] ??= outcomeOf(() => request(...given)))
        requests.push('error' in outcome ? [name] : [name, ...given.slice(0, request.length)])
        if ('error' in outcome) throw outcome.error
      }
    return {
      ...context,
      random: () => (drawn[next++] ??= context.random()),
      effect: recorded('effect', context.effect),
      schedule: recorded('schedule', context.schedule),
      cancel: recorded('cancel', context.cancel),
      emit: recorded('emit', context.emit),
    }
  }
  const trialRequests: unknown[] = []
  const realRequests: unknown[] = []
  return { trial: contextWith(trialRequests), trialRequests, real: contextWith(realRequests), realRequests }
}

function outcomeOf(request: () => void): { readonly error?: unknown } {
  try {
    request()
    return {}
  } catch (error) {
    return { error }
  }
}
