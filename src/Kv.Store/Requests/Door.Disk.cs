// How writes are refused for want of room on the disk, before they cost anything; what frees space is let through.
using Kv.Protocol.V1;

namespace Kv.Store.Requests;

internal sealed partial class Door
{
    /// <summary>How this store's disk stands.</summary>
    public DiskPicture Disk => _context.Room.Picture;

    private RegionError? CheckDisk(RegionHandle region, IReadOnlyList<Mutation> mutations)
    {
        DiskPicture disk = Disk;
        bool isClear = disk.IsClear && disk.FreeBytes - (DiskRoom.WrittenTimes * _credits.Bytes) >= disk.TightBytes;
        if (isClear || FreesSpace(mutations))
        {
            return null;
        }

        return disk.WhyNoRoom(region.Descriptor, _context.Id)
            ?? (disk.IsClear ? Errors.Busy("the disk has too little free space for more concurrent writes", 50) : null);
    }

    private static bool FreesSpace(IReadOnlyList<Mutation> mutations)
    {
        for (int i = 0; i < mutations.Count; i++)
        {
            if (!DiskRoom.FreesSpace(mutations[i].Kind))
            {
                return false;
            }
        }

        return true;
    }
}
