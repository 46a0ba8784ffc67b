import { readTree, root } from '../codemods/harness.js';
import { preparedProject } from './prepared.js';

const service = `import { Inject, Injectable } from '@nestjs/common';
import { ClientProxy } from '@nestjs/microservices';
import { InjectRepository } from '@nestjs/typeorm';
import { Repository } from 'typeorm';
import { Parcel } from './parcel.entity.js';

@Injectable()
export class ParcelsService {
  constructor(
    @InjectRepository(Parcel) private readonly parcels: Repository<Parcel>,
    @Inject('LOGISTICS') private readonly client: ClientProxy,
  ) {}

  /** Packs what was ordered. */
  async pack(orderNumber: string, weight: number): Promise<Parcel> {
    // A parcel is weighed once.
    const parcel = await this.parcels.save({ orderNumber, weight }); // rounds up
    this.client.emit('parcel.packed', { parcelId: parcel.id, weight: parcel.weight });
    return parcel;
  }
}
`;

const base = readTree(`${root}/fixtures/nest-parcels`);

/** Returns the folder of a NestJS service after the default set-up. It compiles once its packages are linked. */
export function parcelsProject(): Promise<string> {
  const files = { ...Object.fromEntries(base), 'src/parcels.service.ts': service };
  return preparedProject(files, [['migration', 'outbox', '--write']]);
}
