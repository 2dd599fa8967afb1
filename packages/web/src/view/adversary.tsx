import type { JSX } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import { phrase, type Phrase } from '../recording/phrase.ts'
import type { Scheduler } from '../recording/scheduler.ts'
import { inSlices } from '../session/slices.ts'
import { Words } from './words.tsx'

const searchingText = [phrase`The scheduler is looking ahead…`]
/** After a step, the previous explanation stays for up to this long, so that quick steps do not flicker. */
const oldTextMaxMs = 150

/**
 * A panel for the run that demonstrates the FLP impossibility result. In that run, a hostile scheduler orders the
 * events so that the members never decide. The panel explains which event the scheduler chooses at `step`, and why.
 */
export function Adversary({ scheduler, step }: { readonly scheduler: Scheduler; readonly step: number }): JSX.Element {
  const [explanation, setExplanation] = useState<readonly Phrase[]>(searchingText)

  useEffect(() => {
    let isStillAtStep = true
    const slowSearchTimer = setTimeout(() => setExplanation(searchingText), oldTextMaxMs)

    // Finding the explanation takes a search. It runs in short slices, so that the page stays responsive. If the
    // student moves to another step meanwhile, the search stops and its result is undefined.
    const explain = async (): Promise<void> => {
      const result = await inSlices(scheduler.explain(step), () => isStillAtStep)
      clearTimeout(slowSearchTimer)
      if (result !== undefined) setExplanation(result)
    }
    void explain()

    return () => {
      isStillAtStep = false
      clearTimeout(slowSearchTimer)
    }
  }, [scheduler, step])

  return (
    <section class="adversary" aria-label="The scheduler">
      {explanation.map((words) => (
        <p>
          <Words of={words} />
        </p>
      ))}
    </section>
  )
}
