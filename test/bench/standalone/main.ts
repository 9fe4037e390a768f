/** `npm run bench:standalone [-- part...] [--rounds N] [--size 5gb]`. Parts: hop, large, crowd. */
import {runParts} from '../parts.ts'
import {runCrowd, runLarge} from './faults.ts'
import {runHop} from './hop.ts'

await runParts('bench:standalone', {hop: runHop, large: runLarge, crowd: runCrowd})
