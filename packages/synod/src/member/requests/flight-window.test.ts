import { expect, test } from 'vitest'
import { FlightWindow } from './flight-window.ts'

test('a delay that even the smallest load suffers does not keep the window small', () => {
  // Every batch takes 800 ms, for a reason that the member does not know. It has one large operation in flight.
  const window = new FlightWindow()
  const latency = 800
  const operationBytes = 20_000
  const isMinimal = true
  const applyTime = 0
  const unavoidable = 0
  const shedTimeout = undefined

  let now = 0
  for (let i = 0; i < 3; i++) {
    const flight = window.depart(now, operationBytes, isMinimal, applyTime)
    now += latency
    window.applied(operationBytes)
    window.landed(flight, now, applyTime, unavoidable, shedTimeout)
  }

  expect(window.size(now, unavoidable, operationBytes)).toBeGreaterThan(10 * operationBytes)
})
