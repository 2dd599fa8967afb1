import type { JSX } from 'preact'
import type { Player } from '../session/player.ts'
import { momentText } from './moment-text.ts'

const speeds = [0.25, 0.5, 1, 2, 4]

export interface TimeActions {
  readonly goTo: (time: number) => void
  /** Moves forward (1) or back (-1) by one step, or to the nearest key event in that direction. */
  readonly step: (direction: 1 | -1, keyEventsOnly: boolean) => void
  readonly play: (isPlaying: boolean) => void
  readonly setSpeed: (speed: number) => void
}

/** The playback controls of free play: a slider with a mark for each key event, such as an election, and buttons. */
export function TimeBar({ player, actions }: { readonly player: Player; readonly actions: TimeActions }): JSX.Element {
  const { at, isPlaying, speed } = player
  const { goTo, step, play, setSpeed } = actions

  return (
    <footer>
      <Track player={player} goTo={goTo} />
      <div class="transport">
        <IconButton
          name="Previous key event (Shift ←)"
          icon="previous"
          act={() => step(-1, /* keyEventsOnly */ true)}
        />
        <IconButton name="Step back (←)" icon="back" act={() => step(-1, /* keyEventsOnly */ false)} />
        <IconButton
          name={isPlaying ? 'Pause (Space)' : 'Play (Space)'}
          icon={isPlaying ? 'pause' : 'play'}
          act={() => play(!isPlaying)}
        />
        <IconButton name="Step forward (→)" icon="forward" act={() => step(1, /* keyEventsOnly */ false)} />
        <IconButton name="Next key event (Shift →)" icon="next" act={() => step(1, /* keyEventsOnly */ true)} />
        <output class="clock">{momentText(player.record, at)}</output>
        <p class="keys" aria-hidden="true">
          <kbd>Space</kbd> plays <kbd>←</kbd> <kbd>→</kbd> step <kbd>?</kbd> all keys
        </p>
        <label class="speed">
          <span>Speed</span>
          <select
            aria-label="Speed"
            value={speed}
            onChange={({ currentTarget }) => setSpeed(Number(currentTarget.value))}
          >
            {speeds.map((each) => (
              <option value={each}>{each}×</option>
            ))}
          </select>
        </label>
      </div>
    </footer>
  )
}

/**
 * The slider. Its value is not a time, but a position in pixels on the run's timeline, where long quiet periods are
 * drawn short. `scale.x` converts a time to such a position, and `scale.time` converts back.
 */
function Track({ player, goTo }: { readonly player: Player; readonly goTo: (time: number) => void }): JSX.Element {
  const { record, scale, at, end } = player
  const length = scale.x(end)
  const percentAt = (time: number): string => `${(100 * scale.x(time)) / length}%`
  const keyEvents = record.story.filter((event) => event.isKeyEvent === true && event.at <= end)

  return (
    <div class="track" style={{ '--done': percentAt(at) }}>
      <div class="marks" aria-hidden="true">
        {keyEvents.map((event) => (
          <i class={event.tone} style={{ left: percentAt(event.at) }} />
        ))}
      </div>
      <input
        type="range"
        min="0"
        max={length}
        step="any"
        value={scale.x(at)}
        aria-label="Moment"
        aria-valuetext={momentText(record, at)}
        onInput={({ currentTarget }) => goTo(scale.time(Number(currentTarget.value)))}
      />
    </div>
  )
}

interface IconButtonProps {
  /** The tooltip, which screen readers also announce. */
  readonly name: string
  readonly icon: IconName
  readonly act: () => void
}

function IconButton({ name, icon, act }: IconButtonProps): JSX.Element {
  return (
    <button
      type="button"
      class={icon === 'play' || icon === 'pause' ? 'main' : ''}
      title={name}
      aria-label={name}
      onClick={act}
    >
      <Icon name={icon} />
    </button>
  )
}

/** SVG paths in a square of 20 units. `forward` and `back` are single steps, and `next` and `previous` are jumps. */
const shapes = {
  play: 'M6 3.5v13l11-6.5z',
  pause: 'M5 4h3.5v12H5zM11.5 4H15v12h-3.5z',
  forward: 'M5 4v12l8.5-6zM14 4h2v12h-2z',
  back: 'M15 4v12l-8.5-6zM4 4h2v12H4z',
  next: 'M3 4v12l7-6zM10 4v12l7-6zM17 4h1.5v12H17z',
  previous: 'M17 4v12l-7-6zM10 4v12l-7-6zM1.5 4H3v12H1.5z',
} as const

type IconName = keyof typeof shapes

function Icon({ name }: { readonly name: IconName }): JSX.Element {
  return (
    <svg viewBox="0 0 20 20" width="20" height="20" aria-hidden="true">
      <path d={shapes[name]} />
    </svg>
  )
}
