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

/**
 * Splits a command's context into two, so that `simulateReplicas` can run the command twice and compare the results.
 * Both give the same random numbers, and refuse the same requests (calls of `effect`, `schedule`, `cancel` and `emit`).
 * Only the run that comes first reaches the original context. The other gets the recorded numbers and outcomes.
 */
export function repeatable(context: CommandContext<unknown>): Repeatable {
  const randomNumbers: number[] = []
  // What the original context did with each request, in order: an empty object, or the error that it threw.
  const outcomes: { readonly error?: unknown }[] = []

  /** Returns a context that appends each of its requests to `requests`, as its name and arguments. */
  const contextWith = (requests: unknown[]): CommandContext<unknown> => {
    let drawCount = 0
    const random = (): number => {
      const position = drawCount++
      randomNumbers[position] ??= context.random()
      return randomNumbers[position]
    }

    const recorded = <Given extends unknown[]>(name: string, request: (...given: Given) => void) => {
      return (...given: Given): void => {
        const position = requests.length
        const outcome = outcomes[position] ?? outcomeOf(() => request(...given))
        outcomes[position] = outcome

        if ('error' in outcome) {
          requests.push([name])
          throw outcome.error
        }
        // Further arguments, such as those that `forEach` passes, are ignored by the context, and so not compared.
        requests.push([name, ...given.slice(0, request.length)])
      }
    }

    return {
      ...context,
      random,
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
