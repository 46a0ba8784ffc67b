import {
  eighthRelease,
  fifthRelease,
  fourthRelease,
  ninthRelease,
  tenthRelease,
  eleventhRelease,
  secondRelease,
  seventhRelease,
  sixthRelease,
  thirdRelease,
} from '../../release/fixture.js';
import { repetitions, withoutRerun } from '../../repetitions.js';
import { describeStoredFiles } from '../../release/stored-files.js';
import { describeStoredRows } from '../../release/stored-rows.js';
import { freshDatabase } from '../service.js';

const database = await freshDatabase();

for (const release of [
  ...repetitions(
    secondRelease,
    thirdRelease,
    fourthRelease,
    fifthRelease,
    sixthRelease,
    seventhRelease,
    eighthRelease,
    ninthRelease,
    tenthRelease,
  ),
  ...withoutRerun(eleventhRelease),
]) {
  describeStoredFiles(release);
  describeStoredRows(release, database, {
    lastError: 'The message is too large.',
    pending: ['pending-1', 'pending-2', 'sent'],
  });
}
